package io.skep.task.data.storage;

import io.skep.agent.exec.TaskFailure;
import io.skep.common.volume.OldData;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.SharedDataSwap;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.linux.AtomicFiles;
import io.skep.task.data.path.PathSwap;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.UUID;

/**
 * A volume on the cluster's file system, whose old data stays beside it. A writer on a node that is cut off keeps the
 * former directory, so it cannot damage the new one.
 */
record SharedVolumeStorage(ClaimedVolume volume) implements DataStorage {
    @Override
    public Path tree() throws IOException, TaskFailure {
        return volume.tree();
    }

    @Override
    public Path stage(String operationId) throws IOException {
        Path downloads = SharedDataSwap.downloads(data());
        AtomicFiles.deleteTree(downloads);
        // A directory of its own, which the cleanup of an abandoned restore on another node leaves alone.
        return Files.createDirectories(downloads.resolve(UUID.randomUUID().toString()));
    }

    @Override
    public void requireUnused(boolean includingTasks) throws IOException {
        volume.requireUnused(includingTasks);
    }

    @Override
    public void replace(Path staged, LastCheck lastCheck) throws IOException, InterruptedException {
        ClaimedVolume.requireDirectory(staged);
        try (SharedDataSwap swap = SharedDataSwap.prepare(data(), staged)) {
            lastCheck.run();
            swap.commit();
        }
    }

    @Override
    public List<String> kept() throws IOException {
        Path data = data();
        return PathSwap.entries(
                        Objects.requireNonNull(data.getParent()),
                        name -> OldData.isOf(String.valueOf(data.getFileName()), name))
                .stream()
                .map(Path::toString)
                .toList();
    }

    private Path data() throws IOException {
        Volume shared = volume.volumes().create(volume.request());
        if (VolumeGeneration.appliesTo(shared)) {
            throw new IOException(
                    "it has a local volume " + shared.getName() + ", not the shared one; remove that first");
        }
        return Path.of(shared.getMountpoint());
    }
}
