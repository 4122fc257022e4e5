package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.common.volume.SpaceShortageException;
import io.skep.engine.record.RefreshGreeting;
import io.skep.engine.record.RefreshStep;
import io.skep.engine.record.RoundEnd;
import io.skep.engine.record.StagedRound;
import io.skep.engine.record.StandbyCopyRecord;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeVerdict;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/** The standby's side of one pass of a periodic copy. It does not touch the trees before the commit. */
final class StandbyPass {
    private final StandbyLedger ledger;
    private final Set<String> names;
    private final StandbyCopy.EmptiedKeeper keeper;
    private final RecordInput in;
    private final RecordOutput out;
    private Map<String, StandbyRoot.Inspection> trees = Map.of();

    StandbyPass(
            StandbyLedger ledger,
            Set<String> names,
            StandbyCopy.EmptiedKeeper keeper,
            InputStream in,
            OutputStream out) {
        this.keeper = keeper;
        this.ledger = ledger;
        this.names = names;
        this.in = new RecordInput(in);
        this.out = new RecordOutput(out);
    }

    /** Returns whether the copy has changed. */
    boolean receive(StandbyCopy.CommitGate gate) throws IOException {
        greet();
        RefreshStep step = agree();
        try {
            for (; step.hasBeginRound(); step = nextStep()) {
                receiveRound(root(step));
            }
            boolean changed = commit(step.getCommit(), gate);
            respond(!changed);
            return changed;
        } catch (SpaceShortageException e) {
            afterShortage();
            throw e;
        }
    }

    private void greet() throws IOException {
        for (String name : names) {
            StandbyRoot root = ledger.root(name);
            ledger.save(name, root.record().toBuilder());
            // What an interrupted pass has not recorded may have filled the disk.
            List<Path> recorded =
                    root.rounds().stream().map(RoundJournal::directory).toList();
            CopyDirectories.retain(
                    root.staging(), round -> recorded.contains(root.staging().resolve(round)));
        }
        trees = ledger.inspect(names);
        // Without it, a source of 0.6.0 refuses to send an emptied root.
        RefreshGreeting.Builder greeting = RefreshGreeting.newBuilder().setKeepsEmptied(true);
        for (String name : names) {
            if (!ledger.root(name).canResume()) {
                ledger.discardRounds(ledger.root(name));
            }
            StandbyRoot root = ledger.root(name);
            RefreshGreeting.Root.Builder described = greeting.addRootsBuilder()
                    .setName(name)
                    .setDigest(tree(root).digest())
                    .setHasFiles(tree(root).hasFiles())
                    .setWantsOffer(!root.isCommitted() || ledger.record().getShortOfSpace());
            if (root.record().getRoundsCount() > 0) {
                described.setStaged(root.record().getRoundsList().getLast());
            }
        }
        out.write(greeting.build());
        out.flush();
    }

    /** Serves the steps before the first round, and returns the next one. */
    private RefreshStep agree() throws IOException {
        Map<Object, Long> needed = new HashMap<>();
        while (true) {
            RefreshStep step = nextStep();
            switch (step.getKindCase()) {
                case DISCARD -> ledger.discardRounds(root(step));
                case SEND_MANIFEST -> {
                    try (TrackedTree tracked = root(step).track()) {
                        tracked.manifest().send(out);
                    }
                }
                case OFFER -> {
                    StandbyRoot root = root(step);
                    TreeSize present =
                            TreeSize.of(new TreeMap<>(Map.of(TrackedTree.NAME, root.tree(), "new", root.staging())));
                    requireSpace(root, step.getOffer().getBytes() - present.bytes(), needed);
                }
                default -> {
                    return step;
                }
            }
        }
    }

    /** @param needed what other roots need, by file system */
    private static void requireSpace(StandbyRoot root, long bytes, Map<Object, Long> needed) throws IOException {
        if (bytes > 0) {
            root.space().require(needed.merge(Files.getAttribute(root.directory(), "unix:dev"), bytes, Long::sum));
        }
    }

    private void receiveRound(StandbyRoot root) throws IOException {
        try (RoundStager stager = new RoundStager(root)) {
            TreeChange change = next();
            for (; !change.getStep().hasEndRound(); change = next()) {
                if (change.getStep().hasCheckpoint()) {
                    addRound(root, stager.sync().setCheckpoint(change.getStep().getCheckpoint()));
                } else {
                    stager.add(change);
                }
            }
            RoundEnd end = change.getStep().getEndRound();
            boolean identical = end.getDigest().equals(stagedDigest(root));
            if (identical) {
                ledger.save(root.name(), root.record().toBuilder());
            } else {
                addRound(root, stager.sync().setEnd(end));
            }
            respond(identical);
        }
    }

    /** @param root as it was before the round, so that this replaces the round's last checkpoint */
    private void addRound(StandbyRoot root, StagedRound.Builder round) throws IOException {
        ledger.save(root.name(), root.record().toBuilder().addRounds(round));
    }

    private boolean commit(RefreshStep.Commit commit, StandbyCopy.CommitGate gate) throws IOException {
        if (names.isEmpty() || !commit.getDigestsMap().keySet().equals(names)) {
            throw TreeWriter.invalid("expected a commit of " + names);
        }
        Map<Object, Long> needed = new HashMap<>();
        Map<String, StandbyCopyRecord.Root> roots = new HashMap<>();
        for (StandbyRoot root : ledger.roots()) {
            roots.put(
                    root.name(),
                    names.contains(root.name())
                            ? prepare(root, commit.getDigestsOrThrow(root.name()))
                            : root.record().toBuilder().clearDigest().build());
        }
        if (roots.equals(ledger.record().getRootsMap())
                && roots.keySet().equals(names)
                && ledger.record().getDamage().isEmpty()) {
            return false;
        }
        List<StandbyRoot> emptied = names.stream()
                .filter(commit.getEmptiedList()::contains)
                .map(ledger::root)
                .filter(root -> !root.rounds().isEmpty())
                .toList();
        for (StandbyRoot root : emptied) {
            if (tree(root).hasFiles()) {
                EmptiedFiles.collect(root);
            }
        }
        for (String name : names) {
            requireSpace(ledger.root(name), ledger.root(name).applyBytes(), needed);
        }
        gate.beforeCommit();
        TreeWalker.checkInterrupted();
        for (StandbyRoot root : emptied) {
            keeper.keep(
                    root.name(),
                    tree(root).hasFiles() ? EmptiedFiles.path(root) : null,
                    root.size().bytes());
        }
        ledger.save(StandbyCopyRecord.newBuilder()
                .putAllRoots(roots)
                .setLabel(commit.getLabel())
                .setApplying(true));
        ledger.finishCommit();
        if (!ledger.record().getDamage().isEmpty()) {
            throw new IOException("verification failed: " + ledger.record().getDamage());
        }
        return true;
    }

    /** Returns a root's record for the commit. */
    private StandbyCopyRecord.Root prepare(StandbyRoot root, ByteString digest) throws IOException {
        if (digest.isEmpty() || !digest.equals(stagedDigest(root))) {
            throw TreeWriter.invalid("the changes to " + root.name() + " are incomplete");
        } else if (digest.equals(tree(root).digest())) {
            ledger.discardRounds(root);
        } else if (!root.record().getKeepDirectory().isEmpty()) {
            ReplacedFileKeeper.keep(
                    root.directory(), root.rounds(), Path.of(root.record().getKeepDirectory()));
        }
        if (!root.isCommitted()) {
            // A seed may not be on disk yet.
            DiskSync.fileSystem(root.directory());
        }
        return ledger.root(root.name()).record().toBuilder()
                .setDigest(digest)
                .clearKeepDirectory()
                .build();
    }

    /**
     * The next pass checks first whether the trees fit at all. If they do, and it still runs out of space, the staged
     * rounds are in the way.
     */
    private void afterShortage() {
        try {
            if (ledger.record().getShortOfSpace()) {
                for (StandbyRoot root : ledger.roots()) {
                    ledger.discardRounds(root);
                }
            }
            ledger.save(ledger.record().toBuilder().setShortOfSpace(true));
        } catch (IOException e) {
            // The shortage is the error to report, and the next pass tries this again.
        }
    }

    /** Returns the digest of a tree with its staged rounds; empty if the last of them is incomplete. */
    private ByteString stagedDigest(StandbyRoot root) {
        List<StagedRound> rounds = root.record().getRoundsList();
        return rounds.isEmpty()
                ? tree(root).digest()
                : rounds.getLast().getEnd().getDigest();
    }

    private StandbyRoot.Inspection tree(StandbyRoot root) {
        return Objects.requireNonNull(trees.get(root.name()));
    }

    private StandbyRoot root(RefreshStep step) throws IOException {
        if (!names.contains(step.getRoot())) {
            throw TreeWriter.invalid(TreePaths.quote(step.getRoot()) + " is not part of the copy");
        }
        return ledger.root(step.getRoot());
    }

    private TreeChange next() throws IOException {
        TreeWalker.checkInterrupted();
        return in.read(TreeChange.parser());
    }

    private RefreshStep nextStep() throws IOException {
        return next().getStep();
    }

    /** @param identical whether the round or the pass has changed nothing */
    private void respond(boolean identical) throws IOException {
        out.write(TreeVerdict.newBuilder().setIdentical(identical).build());
        out.flush();
    }
}
