package io.skep.task.data.storage;

import io.skep.agent.exec.TaskFailure;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/** A volume in a DRBD replica. Data enters it as a copy, and its old data becomes a volume on the host's disk. */
record ReplicaStorage(ClaimedVolume volume) implements DataStorage {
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
        var _ = volume.volumes().replicas().replace(Objects.requireNonNull(volume.existing()), staged, lastCheck::run);
    }

    @Override
    public List<String> kept() {
        return volume.keptVolumes();
    }
}
