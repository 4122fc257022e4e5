package io.skep.task.data.backup;

import io.skep.backup.restic.Restic;
import io.skep.common.text.ByteSizes;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.task.data.storage.DataStorage;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Supplier;

/**
 * Restores a backup on this node. The snapshot is downloaded and verified while the tasks run; they stop only for the
 * swap.
 */
final class SnapshotRestorer implements VolumeJobWorker.Job {
    private final Supplier<DataStorage> target;

    SnapshotRestorer(Supplier<DataStorage> target) {
        this.target = target;
    }

    @Override
    public String run(VolumeOperation operation, Restic restic, VolumeJobWorker.TaskStopper tasks)
            throws IOException, InterruptedException {
        String snapshot = operation.getJob().getJob().getSnapshot();
        DataStorage storage = target.get();
        // Fail early, to avoid a useless download and task restart.
        storage.requireUnused(false);
        Path staging = storage.stage(operation.getId());
        try {
            Path staged = download(restic, snapshot, staging.resolve("download"));
            storage.requireUnused(false);
            tasks.stop();
            storage.requireUnused(true);
            storage.replace(staged, tasks::requireStopped);
        } finally {
            AtomicFiles.deleteTree(staging);
        }
        return snapshot;
    }

    private static Path download(Restic restic, String snapshot, Path directory)
            throws IOException, InterruptedException {
        AtomicFiles.deleteTree(directory);
        Files.createDirectories(directory);
        long needed = restic.size(snapshot);
        long free = Files.getFileStore(directory).getUsableSpace();
        if (needed > free) {
            throw new IOException("the backup needs " + ByteSizes.format(needed) + ", and only "
                    + ByteSizes.format(free) + " are free; free some space, or choose another node with --to");
        }
        Path staged = restic.restoreEntry(snapshot, directory);
        DiskSync.fileSystem(directory);
        return staged;
    }
}
