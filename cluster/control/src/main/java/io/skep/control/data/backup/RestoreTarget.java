package io.skep.control.data.backup;

import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Constraints;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Checks that the tasks of a volume can follow it to the node on which it is restored. */
public final class RestoreTarget {
    private RestoreTarget() {}

    /** Returns a warning if tasks would stay pending with a node as the owner of a volume. Reads all services. */
    public static List<String> warnings(ClusterState state, String name, Node node) {
        String exclusion = exclusion(state, name, node);
        return exclusion == null
                ? List.of()
                : List.of("the tasks of volume " + name + " will stay pending, because " + exclusion
                        + "; change the node or the service, or choose another node");
    }

    public static @Nullable String exclusion(ClusterState state, String name, Node node) {
        VolumeRecord volume = state.volumes().get(name);
        if (volume == null
                || VolumeRecords.isShared(volume)
                || volume.getNodeId().equals(node.getId())) {
            return null;
        }
        String subject = "node " + DisplayFormat.name(node);
        NodeSpec.Availability availability = node.getSpec().getAvailability();
        if (availability != NodeSpec.Availability.ACTIVE) {
            return subject + " has the availability " + availability.name().toLowerCase(Locale.ROOT);
        }
        List<String> excluding = state.services().values().stream()
                .filter(service -> NamedMount.ofAllSlots(state, service).stream()
                                .anyMatch(mount -> mount.name().equals(name))
                        && !Constraints.match(
                                Constraints.of(service.getSpec().getTask().getPlacement()), node))
                .map(service -> DisplayFormat.serviceName(service) + " ("
                        + String.join(
                                ", ", service.getSpec().getTask().getPlacement().getConstraintsList()) + ")")
                .sorted()
                .toList();
        return excluding.isEmpty()
                ? null
                : subject + " does not satisfy the constraints of service " + String.join(" and ", excluding);
    }
}
