package io.skep.simulation.cluster;

import io.skep.control.data.volume.Replicas;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.invariants.AcknowledgedWrites;
import io.skep.wire.Command;
import io.skep.wire.VolumeRecord;
import org.jspecify.annotations.Nullable;

/** What the API has a volume's node do under a lease. Each method returns why it has failed, or null. */
final class ApiVolumeWork {
    private static final String UNAVAILABLE = "its node does not have the volume ready";

    private final ActivityCluster cluster;
    private final String name;

    ApiVolumeWork(ActivityCluster cluster, String name) {
        this.cluster = cluster;
        this.name = name;
    }

    private interface Use {
        @Nullable
        String of(String nodeId, String source, SimulatedVolumes.Copy copy);
    }

    /** An earlier operation may have removed or renamed the volume, which leaves nothing to do. */
    private @Nullable String use(Use use) {
        VolumeRecord volume = cluster.state().volumes().get(name);
        if (volume == null || volume.getNodeId().isEmpty() || volume.getData() == VolumeRecord.Data.NEW) {
            return null;
        }
        String source = AcknowledgedWrites.source(volume);
        SimulatedVolumes.Copy copy = cluster.volumes.find(volume.getNodeId(), source);
        return copy == null
                        || copy.isBlocked()
                        || copy.replicaId().isEmpty() == Replicas.isReplicated(volume)
                        || !cluster.host(volume.getNodeId()).reachesLeader()
                ? UNAVAILABLE
                : use.of(volume.getNodeId(), source, copy);
    }

    @Nullable
    String export() {
        return use((_, source, copy) -> {
            cluster.writes.requireCurrent(() -> "an export", source, copy);
            return null;
        });
    }

    @Nullable
    String restoreFile() {
        return use((_, source, copy) -> {
            cluster.writes.onFileRestore(source, copy);
            return null;
        });
    }

    @Nullable
    String replace(String leaseId) {
        return use((nodeId, source, copy) -> {
            if (cluster.writes.isMounted(nodeId, source)) {
                return "a container uses the volume";
            }
            copy.setLastWrite(0);
            cluster.volumes.write(copy);
            cluster.writes.onRestore(nodeId, source);
            Command.Builder command = Command.newBuilder().setActivityId(leaseId);
            command.getUpdateVolumeBuilder().setName(name).getAdoptBuilder().setNodeId(nodeId);
            return cluster.submit(command) == null ? "its data was not adopted" : null;
        });
    }

    /** Leaves host paths alone, and a volume that is in use again or that an unreachable node may have. */
    @Nullable
    String remove(String leaseId) {
        VolumeRecord volume = cluster.state().volumes().get(name);
        Command.Builder command = Command.newBuilder().setActivityId(leaseId);
        command.getUpdateVolumeBuilder().setName(name).getRemoveBuilder();
        if (volume != null
                && volume.getRenamedTo().isEmpty()
                && cluster.hosts.stream()
                        .allMatch(host -> host.reachesLeader() && !cluster.writes.isMounted(host.id, name))
                && volume.getHostPath().isEmpty()
                && cluster.submit(command) != null) {
            cluster.writes.onRemoval(volume);
            ActivityCluster.NODES.forEach(nodeId -> cluster.volumes.delete(nodeId, name));
        }
        return null;
    }
}
