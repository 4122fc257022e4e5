package io.skep.operations.volume;

import io.skep.manager.ClusterAccess;
import io.skep.operations.volume.NodeContents.PlaceOnNode;
import io.skep.store.ClusterState;
import io.skep.wire.ChangeStackProtection;
import io.skep.wire.Command;
import io.skep.wire.DataMeasurement;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;

/** Measures the volumes whose size decides between replication and periodic copies. */
public final class ProtectionSurveyor {
    private ProtectionSurveyor() {}

    public static List<VolumeRecord> unmeasured(ClusterState state) {
        return state.volumes().values().stream()
                .filter(volume -> volume.getProtection().getUnmeasured())
                .toList();
    }

    public static void run(ClusterAccess cluster) throws InterruptedException {
        ClusterState state = cluster.localState();
        List<VolumeRecord> volumes = unmeasured(state);
        if (!volumes.isEmpty()) {
            var _ = cluster.execute(command(volumes, measure(cluster, state, volumes)));
        }
    }

    public static Map<PlaceOnNode, DataMeasurement> measure(
            ClusterAccess cluster, ClusterState state, List<VolumeRecord> volumes) throws InterruptedException {
        return NodeContents.measure(
                cluster, state, volumes.stream().map(PlaceOnNode::of).collect(Collectors.toSet()), Set.of());
    }

    /** Data that cannot be counted in time counts as large, so that it does not stay without a copy. */
    public static Command command(List<VolumeRecord> volumes, Map<PlaceOnNode, DataMeasurement> found) {
        Command.Builder command =
                Command.newBuilder().setRequestId(UUID.randomUUID().toString());
        ChangeStackProtection.Measurements.Builder measured =
                command.getChangeStackProtectionBuilder().getMeasuredBuilder();
        DataMeasurement unknown = DataMeasurement.newBuilder().setPartial(true).build();
        volumes.forEach(
                volume -> measured.putVolumes(volume.getName(), found.getOrDefault(PlaceOnNode.of(volume), unknown)));
        return command.build();
    }
}
