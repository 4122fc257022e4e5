package io.skep.raft;

import io.skep.wire.RaftEntry;
import io.skep.wire.RaftEntryType;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Computes the state that {@code --force-new-cluster} would give a running manager, without disturbing it.
 *
 * <p>The commit index is not stored, so a manager that restarts without a quorum has applied only its last snapshot.
 * Opening a log repairs it, so this class opens a copy of the encrypted files.
 */
public final class RaftLogReplay {
    private RaftLogReplay() {}

    /** Applies the snapshot and all later entries, including uncommitted ones, to an empty state machine. */
    public static synchronized void replay(RaftSettings settings, ReplicatedStateMachine state) throws IOException {
        Path copy = settings.directory().resolve("replay");
        delete(copy);
        try (RaftDisk disk = new FileDisk(copy)) {
            for (Path file : list(settings.directory())) {
                // Closing the lock file would release this process's lock on it.
                if (Files.isRegularFile(file) && !file.endsWith(FileDisk.LOCK)) {
                    Files.copy(file, copy.resolve(file.getFileName()));
                }
            }
            RaftStorage.Opened opened = RaftStorage.open(disk, settings);
            opened.logFiles().close();
            long start = opened.snapshot().getIndex();
            if (start > 0) {
                try (SnapshotFiles.Reader reader = opened.snapshots().read(start)) {
                    state.restore(reader);
                }
            }
            for (long index = start + 1; index <= opened.log().lastIndex(); index++) {
                RaftEntry entry = opened.log().entry(index);
                if (entry.getType() == RaftEntryType.RAFT_ENTRY_TYPE_DATA) {
                    state.apply(index, entry.getData());
                }
            }
        } finally {
            delete(copy);
        }
    }

    private static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.toList();
        }
    }

    private static void delete(Path directory) throws IOException {
        if (Files.isDirectory(directory)) {
            for (Path file : list(directory)) {
                Files.delete(file);
            }
            Files.delete(directory);
        }
    }
}
