package io.skep.engine.copy;

import com.google.common.io.Closer;
import io.skep.engine.record.RefreshGreeting;
import io.skep.engine.record.RefreshStep;
import io.skep.engine.record.RoundCheckpoint;
import io.skep.engine.record.StagedRound;
import io.skep.engine.record.StoredManifest;
import io.skep.engine.record.TreeChange;
import io.skep.linux.DiskSync;
import io.skep.linux.FileStatus;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/** The source's side of one root during one pass of a periodic copy. */
final class RootSender implements Closeable {
    /**
     * What the roots of a pass share.
     *
     * @param previousStart when the pass before began
     */
    record Pass(
            RecordInput in,
            RecordOutput out,
            InstantSource clock,
            Instant previousStart,
            Set<String> mayBeEmpty,
            Set<String> replaced,
            long checkpointBytes) {}

    /** The changes of a root in a spool. */
    record Captured(RootSender root, TreeManifest manifest, long from, long to) {}

    private final String name;
    private final Path path;
    private final Pass pass;
    private final String fileSystemType;
    private final FileStatus identity;
    private final TrackedTree tree;
    private RefreshGreeting.Root standby = RefreshGreeting.Root.getDefaultInstance();
    private TreeScanner.Stability stability = (_, _) -> false;
    private Duration rereadSpan;
    private boolean changed;

    RootSender(String name, Path path, Path directory, Pass pass) throws IOException {
        this.name = name;
        // With the dot, it may be a mount point.
        this.path = Files.isDirectory(path) ? path.resolve(".") : path;
        this.pass = pass;
        if (!Files.exists(path)) {
            throw missing(name);
        }
        this.identity = FileStatus.of(path.toString(), true);
        this.fileSystemType = Files.getFileStore(path).type();
        this.rereadSpan =
                Duration.between(pass.previousStart(), pass.clock().instant()).plusSeconds(2);
        this.tree = new TrackedTree(this.path, directory);
    }

    private static IOException missing(String name) {
        return new IOException(name + " does not exist; check that its disk is mounted");
    }

    String name() {
        return name;
    }

    TreeManifest manifest() {
        return tree.manifest();
    }

    /** Returns whether changes have been found and not sent. */
    boolean isChanged() {
        return changed;
    }

    /** Returns whether the standby's tree is right without any staged round. */
    boolean isIdle() {
        return !changed && manifest().digest().equals(standby.getDigest());
    }

    void findChanges() throws IOException {
        if (ChangeFinder.hasExactTimes(fileSystemType) || fileSystemType.equals("tmpfs")) {
            stability = new LiveStability(List.of(path), pass.clock());
        } else {
            Instant synced = pass.clock().instant();
            DiskSync.fileSystem(path.resolveSibling("."));
            stability = new InexactStability(fileSystemType, pass.clock(), synced, pass.previousStart(), rereadSpan);
        }
        changed = tree.findChanges(stability);
    }

    /** Continues from what the standby has. */
    void agree(RefreshGreeting.Root greeting) throws IOException {
        standby = greeting;
        StoredManifest assumed = manifest().stored();
        RoundCheckpoint checkpoint = greeting.getStaged().getCheckpoint();
        if (!resume() && !tree.select(greeting.getDigest())) {
            send(RefreshStep.newBuilder().setSendManifest(true));
            try (TreeManifest received = tree.store().create()) {
                received.receive(pass.in());
                tree.advance(received);
            }
        }
        prune(checkpoint.getPrevious(), checkpoint.getWritten());
        if (!manifest().stored().equals(assumed)) {
            findChanges();
        }
        rereadSpan = Duration.ZERO;
        if (changed && greeting.getWantsOffer()) {
            send(RefreshStep.newBuilder()
                    .setOffer(TreeChange.Offer.newBuilder()
                            .setBytes(tree.measure().bytes())));
        }
    }

    private boolean resume() throws IOException {
        StagedRound staged = standby.getStaged();
        if (!standby.hasStaged()) {
            return false;
        } else if (staged.hasEnd()
                ? tree.select(staged.getEnd().getDigest())
                : InterruptedRound.resume(tree, staged.getCheckpoint())) {
            return true;
        }
        send(RefreshStep.newBuilder().setDiscard(true));
        return false;
    }

    /** Sends the changes while the tree is in use. */
    void sendRound(Consumer<TreeSize> progress) throws IOException {
        try (TreeManifest next = tree.store().create()) {
            RoundOutput round = round(next);
            tree.scan(next, stability, round, progress);
            finish(round, next);
        }
    }

    /** Writes the changes to a spool. The closer gets the new manifest. */
    Captured capture(ChangeSpool spool, Closer open) throws IOException {
        TreeManifest next = open.register(tree.store().create());
        long from = spool.position();
        // Making a file stable would wait for the disk.
        TreeScanner.Stability quick = stability instanceof LiveStability live
                ? (status, file) -> file == null && live.isStable(status, null)
                : stability;
        tree.scan(next, quick, spool, _ -> {});
        return new Captured(this, next, from, spool.position());
    }

    void sendCaptured(Captured captured, ChangeSpool spool) throws IOException {
        if (captured.manifest().digest().equals(manifest().digest())) {
            return;
        }
        RoundOutput round = round(captured.manifest());
        round.begin();
        spool.send(captured.from(), captured.to(), pass.out());
        finish(round, captured.manifest());
    }

    private RoundOutput round(TreeManifest next) {
        return new RoundOutput(name, pass.out(), manifest(), next, pass.checkpointBytes());
    }

    private void finish(RoundOutput round, TreeManifest next) throws IOException {
        requireContent(next);
        tree.advance(next);
        round.end(pass.in());
        changed = false;
        prune();
    }

    void requireContent(TreeManifest manifest) throws IOException {
        if (manifest.stamps().count() == 0 || !Files.exists(path)) {
            throw missing(name);
        } else if (isReplaced()) {
            throw new IOException(name + " was replaced or unmounted during the pass");
        }
    }

    /** Returns whether the standby's files must not simply give way to those of a manifest. */
    boolean isEmptied(TreeManifest manifest) throws IOException {
        if (pass.mayBeEmpty().contains(name)) {
            return false;
        } else if (pass.replaced().contains(name)) {
            return true;
        }
        Optional<StoredManifest> copied = tree.store().latest(standby.getDigest()::equals);
        if (copied.isEmpty() || copied.get().getStamps().getCount() == 0) {
            // The copy on this new standby will replace the one that was committed last.
            copied = tree.store().oldest();
        }
        return (standby.getHasFiles() && !manifest.hasFiles())
                || (copied.isPresent() && EmptiedTrees.isEmptied(tree.store(), copied.get(), manifest));
    }

    private boolean isReplaced() throws IOException {
        FileStatus now = FileStatus.of(path.toString(), true);
        // Programs replace a file to save it.
        boolean keepsInode = identity.isDirectory() && ChangeFinder.hasExactTimes(fileSystemType);
        return now.fileSystem() != identity.fileSystem() || (keepsInode && now.inode() != identity.inode());
    }

    /** Also keeps the manifests of the last commit and of the standby's tree, which may lose its staged rounds. */
    private void prune(StoredManifest... needed) throws IOException {
        List<StoredManifest> kept = new ArrayList<>(List.of(needed));
        kept.add(manifest().stored());
        tree.store().latest(standby.getDigest()::equals).ifPresent(kept::add);
        tree.store().oldest().ifPresent(kept::add);
        tree.store().retain(kept);
    }

    void committed() throws IOException {
        tree.store().retain(List.of(manifest().stored()));
    }

    private void send(RefreshStep.Builder step) throws IOException {
        RoundOutput.send(pass.out(), step.setRoot(name));
    }

    @Override
    public void close() throws IOException {
        tree.close();
    }
}
