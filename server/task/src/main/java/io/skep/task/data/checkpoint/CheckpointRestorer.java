package io.skep.task.data.checkpoint;

import io.skep.engine.container.VolumeUsers;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.VolumeCheckpoints;
import io.skep.engine.volume.Volumes;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.task.data.worker.VolumeWorker;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeOperation;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Restores the checkpoints of volumes and host paths. It changes nothing unless all of them can be restored. */
public final class CheckpointRestorer implements VolumeWorker {
    private static final Logger LOG = LoggerFactory.getLogger(CheckpointRestorer.class);

    private final VolumeOperation operation;
    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final ClaimedPaths paths;
    private final List<String> unrestored = new ArrayList<>();

    public CheckpointRestorer(
            VolumeOperation operation, Supplier<Volumes> volumes, Supplier<VolumeUsers> users, ClaimedPaths paths) {
        this.paths = paths;
        this.operation = operation;
        this.volumes = volumes;
        this.users = users;
    }

    @Override
    public void run() throws IOException {
        VolumeOperation.RestoreCheckpoint wanted = operation.getRestoreCheckpoint();
        List<Volume> restored = new ArrayList<>();
        for (VolumeClaim claim : ClaimedPaths.volumes(operation)) {
            if (!claim.getReplicaId().isEmpty()
                    && !ReplicaData.includes(volumes.get().find(claim.getName()))) {
                // As just after a failover. The leader repeats the operation.
                throw new IOException("the replica of volume " + claim.getName() + " is not mounted yet");
            }
            restored.add(require(claim.getName(), wanted.getId()));
        }
        for (VolumeClaim claim : ClaimedPaths.outermost(operation)) {
            requirePath(claim, wanted.getId());
        }
        for (VolumeClaim claim : ClaimedPaths.outermost(operation)) {
            if (paths.checkpoints().restore(claim, wanted.getId(), wanted.getKeptSuffix())) {
                LOG.info("volume: restored the data from before an update: path={}", claim.getHostPath());
            } else {
                ClaimedPaths.all(operation).stream()
                        .filter(inner -> ClaimedPaths.contains(claim, inner))
                        .forEach(inner -> unrestored.add(inner.getName()));
            }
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

    private void requirePath(VolumeClaim claim, String id) throws IOException {
        if (!paths.checkpoints().exists(claim, id)) {
            throw new IOException("the copy of " + claim.getHostPath()
                    + " from before the update is missing; check that its disk is mounted,"
                    + " or restore a backup, if it has one, with \"skep volume restore " + claim.getName() + "\"");
        }
        if (paths.checkpoints().isRestorable(claim, id)) {
            paths.requireUnused(claim);
        }
    }

    private Volume require(String name, String id) throws IOException {
        VolumeCheckpoints checkpoints = volumes.get().checkpoints();
        Volume volume = volumes.get().find(name);
        if (volume == null || !checkpoints.exists(volume, id)) {
            throw new IOException("the copy of volume " + name
                    + " from before the update is missing; restore a backup, if it has one, with \"skep volume restore "
                    + name + "\"");
        }
        List<ContainerRecord> running = users.get().running(name, _ -> true);
        if (!running.isEmpty() && checkpoints.isRestorable(volume, id)) {
            throw new IOException(
                    "container " + VolumeUsers.name(running.getFirst()) + " uses volume " + name + "; stop it");
        }
        return volume;
    }
}
