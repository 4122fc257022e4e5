package io.skep.control.access;

import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.AccessRule;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Applies the rule of {@code cp} to the other ways into a service's files: a volume is closed to an operator who may
 * not enter a service that mounts it, unless a service that the operator may enter can already write to it.
 */
final class PrivilegedVolumes {
    private final ClusterState state;
    private final CallerPermissions rights;
    private final ServicePolicy services;

    PrivilegedVolumes(ClusterState state, CallerPermissions rights, ServicePolicy services) {
        this.state = state;
        this.rights = rights;
        this.services = services;
    }

    /** Returns why the files of a volume or host path are closed, or null. */
    @Nullable
    String denial(VolumeRecord volume) {
        return denial(volume.getName(), volume.getHostPath(), _ -> true);
    }

    /**
     * Returns why a spec may not add a mount, or null. Services outside the scope never keep a stack from deploying.
     */
    @Nullable
    String denial(ServiceSpec spec, ServiceSpec before) {
        List<Mount> had = before.getTask().getContainer().getMountsList();
        for (Mount mount : spec.getTask().getContainer().getMountsList()) {
            String source = mount.getSource();
            boolean kept = had.stream()
                    .anyMatch(old -> old.getSource().equals(source) && (mount.getReadonly() || !old.getReadonly()));
            if (MountData.of(mount).isVolume() && !source.isEmpty() && !kept && !rights.allows("volume", source)) {
                String reason = denial(MountPolicy.expanded(source, spec.getAnnotations()), "", this::isInScope);
                if (reason != null) {
                    return "it mounts volume " + source + " without the grant volume:" + source + ", and " + reason;
                }
            }
        }
        return null;
    }

    private @Nullable String denial(String name, String hostPath, Predicate<Service> counts) {
        String denial = null;
        for (Service service : state.services().values()) {
            List<Mount> mounts = counts.test(service) ? mounts(service, name, hostPath) : List.of();
            if (!mounts.isEmpty()) {
                String reason = denial(service);
                if (reason != null) {
                    denial = reason;
                } else if (!name.contains(MountPolicy.VARIABLE)
                        && mounts.stream().anyMatch(mount -> writesAll(service, mount, name, hostPath))) {
                    return null;
                }
            }
        }
        return denial;
    }

    private @Nullable String denial(Service service) {
        if (!isInScope(service)) {
            return "the files belong to a service outside your operator scope; ask an administrator";
        }
        String reason = services.execDenial(service);
        return reason == null
                ? null
                : "the files belong to service " + DisplayFormat.serviceName(service)
                        + ", which has privileges beyond its stack: " + reason;
    }

    private boolean isInScope(Service service) {
        return rights.roleFor(service.getSpec().getAnnotations()).getNumber() >= AccessRule.Role.OPERATOR_VALUE;
    }

    private boolean writesAll(Service service, Mount mount, String name, String hostPath) {
        return !mount.getReadonly()
                && mount.getVolumeOptions().getSubpath().isEmpty()
                && (mount.getSource().equals(hostPath.isEmpty() ? name : hostPath)
                        || NamedMount.ofAllSlots(state, service).stream()
                                .anyMatch(named -> named.name().equals(name)
                                        && named.mount().equals(mount)));
    }

    /** Returns a service's mounts of the data, including those that only its running tasks still have. */
    private List<Mount> mounts(Service service, String name, String hostPath) {
        Stream<Mount> inSpecs = Stream.concat(
                        Stream.of(service.getSpec().getTask()),
                        state.tasksOfService(service.getId()).stream()
                                .filter(task -> !TaskStates.isTerminal(task))
                                .map(Task::getSpec))
                .flatMap(spec -> spec.getContainer().getMountsList().stream())
                .distinct()
                .filter(mount -> hostPath.isEmpty()
                        ? MountData.of(mount).isVolume()
                                && mayBeEqual(
                                        name,
                                        MountPolicy.expanded(
                                                mount.getSource(),
                                                service.getSpec().getAnnotations()))
                        : MountData.of(mount) instanceof MountData.HostPath host && overlap(host.path(), hostPath));
        // Anonymous volumes and those of the image have a name too.
        Stream<Mount> recorded = NamedMount.ofAllSlots(state, service).stream()
                .filter(named -> mayBeEqual(name, named.name()))
                .map(NamedMount::mount);
        return Stream.concat(inSpecs, recorded).toList();
    }

    private static boolean overlap(String path, String other) {
        return (path + "/").startsWith(other + "/") || (other + "/").startsWith(path + "/");
    }

    private static boolean mayBeEqual(String name, String other) {
        return mayExpandTo(name, other) || mayExpandTo(other, name);
    }

    private static boolean mayExpandTo(String name, String other) {
        int variable = name.indexOf(MountPolicy.VARIABLE);
        return variable < 0 ? name.equals(other) : other.startsWith(name.substring(0, variable));
    }
}
