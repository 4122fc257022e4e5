package io.skep.engine.copy;

import com.google.protobuf.ByteString;
import io.skep.engine.record.RoundCheckpoint;
import io.skep.engine.record.StagedRound;
import io.skep.engine.record.TreeChange;
import io.skep.engine.record.TreeEntry;
import io.skep.engine.record.TreeMetadata;
import io.skep.linux.AtomicFiles;
import io.skep.linux.FileStatus;
import io.skep.linux.OpenDirectory;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The staged changes of one round on the standby. New regular files are numbered files beside the journal, which are
 * linked into the tree, so that they are written once. The journal has everything else.
 *
 * <p>A round decides the fate of each path once, so it can be applied again after a crash at any point.
 */
final class RoundJournal {
    static final String FILES = "files";
    static final int FILES_PER_DIRECTORY = 4096;
    static final TreeChange CLOSE = TreeChange.newBuilder().setClose(true).build();

    private final Path directory;
    private final StagedRound round;
    private long files;

    /** @param staging the directory of a root's rounds */
    RoundJournal(Path staging, StagedRound round) {
        this.directory = staging.resolve(Long.toString(round.getNumber()));
        this.round = round;
    }

    Path directory() {
        return directory;
    }

    Path file() {
        return directory.resolve("journal");
    }

    static ByteString stagedPath(long number) {
        return TreePaths.encode(FILES + "/" + number / FILES_PER_DIRECTORY + "/" + number);
    }

    static boolean createsFile(TreeChange change) {
        return TreeScanner.type(change.getCreate()) == FileStatus.TYPE_REGULAR;
    }

    /** Returns the path that a change names; empty for one that concerns the open file. */
    static ByteString path(TreeChange change) {
        return switch (change.getKindCase()) {
            case DELETE -> change.getDelete();
            case CREATE -> change.getCreate().getPath();
            case PATCH -> change.getPatch().getPath();
            case METADATA -> change.getMetadata().getPath();
            case REUSE -> change.getReuse().getPath();
            default -> ByteString.EMPTY;
        };
    }

    boolean exists() throws IOException {
        try {
            return Files.size(file()) >= round.getJournalBytes();
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    void read(TreeScanner.Changes changes) throws IOException {
        files = 0;
        try (FileChannel channel = FileChannel.open(file())) {
            RecordInput in = RecordInput.of(channel, 0, round.getJournalBytes());
            for (TreeChange change = in.read(TreeChange.parser());
                    change.getKindCase() != TreeChange.KindCase.KIND_NOT_SET;
                    change = in.read(TreeChange.parser())) {
                TreeWalker.checkInterrupted();
                changes.accept(change);
                files += createsFile(change) || change.hasReuse() ? 1 : 0;
            }
        }
    }

    /**
     * Applies the round to the tree in a directory, and deletes its journal.
     *
     * @param neededBytes the space that the whole pass needs
     */
    void apply(Path parent, SpaceGuard space, long neededBytes) throws IOException {
        try (TreeWriter tree = new TreeWriter(parent, Set.of(TrackedTree.NAME), true);
                TreeWriter staged = new TreeWriter(directory, Set.of(FILES), false)) {
            tree.awaitClockTick();
            if (round.getReusesFiles()) {
                stageReused(tree, staged);
            }
            read(change -> {
                FileStatus shared = sharedFile(change, tree);
                if (shared != null) {
                    unshare(tree.locate(path(change)), shared, staged, space);
                }
                if (createsFile(change) || change.hasReuse()) {
                    tree.linkFrom(staged, stagedPath(files), path(change));
                } else if (change.hasPatch()
                        && !space.fits(
                                neededBytes + change.getPatch().getMetadata().getSize())) {
                    // Allocating its zeros could fill the disk.
                    tree.apply(change.toBuilder()
                            .setPatch(change.getPatch().toBuilder().setSparse(true))
                            .build());
                } else {
                    tree.apply(change);
                }
            });
            if (round.hasCheckpoint()) {
                endAt(round.getCheckpoint(), tree);
            }
            tree.sync();
        }
        AtomicFiles.delete(file());
    }

    /**
     * Returns the file that a change would alter under other names too. In a seed, those may be outside of the tree.
     * The round links the ones inside again.
     */
    static @Nullable FileStatus sharedFile(TreeChange change, TreeWriter tree) throws IOException {
        FileStatus status = change.hasPatch() || change.hasMetadata() ? tree.find(path(change)) : null;
        return status != null
                        && status.isRegularFile()
                        && status.links() > 1
                        && (change.hasPatch()
                                || !TreeScanner.metadata(tree.locate(path(change)), status)
                                        .equals(change.getMetadata().getMetadata()))
                ? status
                : null;
    }

    /** Replaces a file with a copy. */
    private static void unshare(TreeWalker.Location location, FileStatus status, TreeWriter staged, SpaceGuard space)
            throws IOException {
        TreeEntry entry = TreeScanner.newEntry(location, status, false)
                .setPath(TreePaths.encode(FILES + "/copy"))
                .setMetadata(TreeScanner.metadata(location, status))
                .build();
        try (OpenFile file = Objects.requireNonNull(location.parent().openFile(location.name(), false))) {
            staged.copy(file, entry, false, space);
        }
        staged.sync();
        TreeWalker.Location copy = staged.locate(entry.getPath());
        copy.parent().rename(copy.name(), location.parent(), location.name(), OpenDirectory.Rename.REPLACE);
    }

    /** Comes first, because the round may delete the old path before it creates the new one. */
    private void stageReused(TreeWriter tree, TreeWriter staged) throws IOException {
        read(change -> {
            if (change.hasReuse() && staged.find(stagedPath(files)) == null) {
                staged.linkFrom(tree, change.getReuse().getFrom(), stagedPath(files));
            }
        });
        staged.sync();
    }

    private static void endAt(RoundCheckpoint checkpoint, TreeWriter tree) throws IOException {
        if (!checkpoint.getPatched()) {
            // The staged file may have received more blocks after the checkpoint.
            TreeMetadata.Builder cut = TreeMetadata.newBuilder()
                    .setMode(FileStatus.TYPE_REGULAR | 0600)
                    .setSize((checkpoint.getBlock() + 1) * TreeScanner.BLOCK_BYTES);
            tree.apply(TreeChange.newBuilder()
                    .setPatch(TreeEntry.newBuilder()
                            .setPath(checkpoint.getPath())
                            .setMetadata(cut)
                            .setSparse(true))
                    .build());
        }
        tree.apply(CLOSE);
    }
}
