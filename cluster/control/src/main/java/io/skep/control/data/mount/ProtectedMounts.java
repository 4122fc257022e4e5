package io.skep.control.data.mount;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.model.TaskAnnotations;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.Cluster;
import io.skep.wire.Service;
import io.skep.wire.StackProtection;
import java.util.Map;

/**
 * The mounts that have volume records because a stack is protected. A service lists them outside its spec, where no
 * client or rollback changes them, and its tasks get them as labels.
 */
public final class ProtectedMounts {

    private ProtectedMounts() {}

    /** Returns the choices of all stacks, by name. */
    public static Map<String, StackProtection> choices(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? Map.of() : cluster.getStackProtectionsMap();
    }

    public static StackProtection choice(ClusterState state, String stack) {
        return choices(state).getOrDefault(stack, StackProtection.getDefaultInstance());
    }

    public static boolean isProtected(ClusterState state, String stack) {
        return choice(state, stack).hasSettings();
    }

    /** Returns the name and labels that a service's tasks get. */
    public static Annotations annotations(Service service) {
        return TaskAnnotations.of(service);
    }

    /** Returns whether a task's labels list a named volume or a bind. */
    public static boolean lists(Annotations service, String target) {
        return service.containsLabels(SkepLabel.PROTECT_MOUNTS.key())
                && MountLabels.entries(service.getLabelsMap(), SkepLabel.PROTECT_MOUNTS.key())
                        .contains(MountLabels.normalized(target));
    }

    public static boolean lists(Service service, String target) {
        return service.getProtectedMountsList().contains(MountLabels.normalized(target))
                || service.getProtectedMountsList()
                        .contains(TaskAnnotations.ANONYMOUS + MountLabels.normalized(target));
    }
}
