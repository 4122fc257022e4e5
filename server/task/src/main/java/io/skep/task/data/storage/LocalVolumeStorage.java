package io.skep.task.data.storage;

import io.skep.agent.exec.TaskFailure;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeGeneration;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** A volume on a disk of this node. Its old data becomes another volume. */
record LocalVolumeStorage(ClaimedVolume volume) implements DataStorage {
    @Override
    public Path tree() throws IOException, TaskFailure {
        return volume.tree();
    }

    @Override
    public Path stage(String operationId) throws IOException {
        return volume.stageLocally(operationId);
    }

    @Override
    public void requireUnused(boolean includingTasks) throws IOException {
        volume.requireUnused(includingTasks);
    }

    @Override
    public void replace(Path staged, LastCheck lastCheck) throws IOException, InterruptedException {
        ClaimedVolume.requireDirectory(staged);
        Volume existing = volume.existing();
        if (existing == null || VolumeGeneration.isVacant(existing)) {
            VolumeGeneration.markUnclaimed(volume.volumes().staging().install(staged, volume.request()));
            return;
        } else if (!VolumeGeneration.appliesTo(existing)) {
            throw new IOException(
                    "its volume " + existing.getName() + " has a driver or a device; remove that volume first");
        }
        VolumeGeneration.markUnclaimed(existing);
        // After a restart this may be a second run, and the first run's report can complete the job at any time.
        VolumeGeneration generation = VolumeGeneration.of(existing);
        lastCheck.run();
        volume.claims().replaceData(existing, generation, staged);
    }

    @Override
    public List<String> kept() {
        return volume.keptVolumes();
    }
}
