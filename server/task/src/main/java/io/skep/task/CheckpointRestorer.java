package io.skep.task;

import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.VolumeCheckpoints;
import io.skep.engine.volume.Volumes;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Restores the checkpoints of volumes. It changes nothing unless all of them can be restored. */
final class CheckpointRestorer implements VolumeWorker {
    private static final Logger LOG = LoggerFactory.getLogger(CheckpointRestorer.class);

    private final VolumeOperation operation;
    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final List<String> unrestored = new ArrayList<>();

    CheckpointRestorer(VolumeOperation operation, Supplier<Volumes> volumes, Supplier<VolumeUsers> users) {
        this.operation = operation;
        this.volumes = volumes;
        this.users = users;
    }

    @Override
    public void run() throws IOException {
        VolumeOperation.RestoreCheckpoint wanted = operation.getRestoreCheckpoint();
        List<Volume> restored = new ArrayList<>();
        for (VolumeClaim claim : operation.getVolumesList()) {
            restored.add(require(claim.getName(), wanted.getId()));
        }
        for (Volume volume : restored) {
            if (volumes.get().checkpoints().restore(volume, wanted.getId(), wanted.getKeptSuffix())) {
                LOG.info("volume: restored the data from before an update: volume.name={}", volume.getName());
            } else {
                unrestored.add(volume.getName());
            }
        }
    }

    @Override
    public List<String> unrestoredVolumes() {
        return List.copyOf(unrestored);
    }

    private Volume require(String name, String id) throws IOException {
        VolumeCheckpoints checkpoints = volumes.get().checkpoints();
        Volume volume = volumes.get().find(name);
        if (volume == null || !checkpoints.exists(volume, id)) {
            throw new IOException("the copy of volume " + name
                    + " from before the update is missing; restore a backup with \"skep volume restore " + name + "\"");
        }
        List<ContainerRecord> running = users.get().running(name, _ -> true);
        if (!running.isEmpty() && checkpoints.isRestorable(volume, id)) {
            throw new IOException(
                    "container " + VolumeUsers.name(running.getFirst()) + " uses volume " + name + "; stop it");
        }
        return volume;
    }
}
