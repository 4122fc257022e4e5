package io.skep.task.data.storage;

import io.skep.engine.container.VolumeUsers;
import io.skep.engine.volume.Volumes;
import io.skep.task.container.TaskVolumes;
import io.skep.task.data.path.ClaimedPaths;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeRecord;
import java.util.Map;
import java.util.function.Supplier;

/** Finds the {@link DataStorage} that a claim names. */
public final class DataStorages {
    private final Supplier<Volumes> volumes;
    private final Supplier<VolumeUsers> users;
    private final TaskVolumes claims;
    private final ClaimedPaths paths;

    public DataStorages(
            Supplier<Volumes> volumes, Supplier<VolumeUsers> users, TaskVolumes claims, ClaimedPaths paths) {
        this.volumes = volumes;
        this.users = users;
        this.claims = claims;
        this.paths = paths;
    }

    public DataStorage of(VolumeClaim claim) {
        return of(claim, Map.of());
    }

    /** The same, with the labels for a volume that has to be created. */
    public DataStorage of(VolumeClaim claim, Map<String, String> labels) {
        if (!claim.getHostPath().isEmpty()) {
            return new HostPathStorage(claim, paths);
        }
        ClaimedVolume volume = new ClaimedVolume(claim, labels, volumes.get(), users, claims);
        if (claim.getKind() == VolumeRecord.Kind.SHARED) {
            return new SharedVolumeStorage(volume);
        }
        return claim.getReplicaId().isEmpty() ? new LocalVolumeStorage(volume) : new ReplicaStorage(volume);
    }
}
