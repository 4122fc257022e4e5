package io.skep.control.model;

import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.VolumeRecord;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Gives the specs that a rollback returns to the present names of their volumes. */
public final class RenamedVolumes {
    private RenamedVolumes() {}

    /**
     * Returns a spec whose named volumes have followed their renames within its stack, and its binds their conversions.
     */
    public static ServiceSpec follow(ClusterState state, ServiceSpec spec) {
        return follow(state, ConvertedBinds.follow(state, spec), _ -> true);
    }

    /** Like {@link #follow(ClusterState, ServiceSpec)}, but only for some old names. */
    public static ServiceSpec follow(ClusterState state, ServiceSpec spec, Predicate<String> oldNames) {
        ServiceSpec.Builder next = spec.toBuilder();
        List<Mount> mounts = spec.getTask().getContainer().getMountsList();
        for (int i = 0; i < mounts.size(); i++) {
            Mount mount = mounts.get(i);
            VolumeRecord renamed = oldNames.test(mount.getSource()) ? successor(state, mount.getSource()) : null;
            if (renamed != null && isOfStack(state, renamed, spec.getAnnotations())) {
                next.getTaskBuilder().getContainerBuilder().getMountsBuilder(i).setSource(renamed.getName());
            }
        }
        return next.build();
    }

    /** Makes a service's previous spec its current one. With other names, that is a new version of the spec. */
    public static Service.Builder returnToPrevious(ClusterState state, Service.Builder service) {
        ServiceSpec spec = follow(state, service.getPreviousSpec());
        return service.setSpec(spec)
                .setSpecVersion(
                        spec.equals(service.getPreviousSpec())
                                ? service.getPreviousSpecVersion()
                                : service.getMeta().getVersion());
    }

    /** Returns the volume at the end of a chain of renames, or null unless this is an old name of one that exists. */
    public static @Nullable VolumeRecord successor(ClusterState state, String name) {
        Set<String> passed = new HashSet<>();
        VolumeRecord volume = state.volumes().get(name);
        while (volume != null && !volume.getRenamedTo().isEmpty() && passed.add(volume.getName())) {
            volume = state.volumes().get(volume.getRenamedTo());
        }
        return passed.isEmpty() ? null : volume;
    }

    /** A rollback must not reach data that was given to another stack. */
    private static boolean isOfStack(ClusterState state, VolumeRecord volume, Annotations service) {
        String stack = StackUpdates.stackOf(service);
        return volume.getStack().equals(stack)
                || StackUpdates.services(state, stack).stream()
                        .flatMap(each -> each.getSpec().getTask().getContainer().getMountsList().stream())
                        .anyMatch(mount -> mount.getSource().equals(volume.getName()));
    }
}
