package io.skep.control.data.protect;

import io.skep.common.label.StackLabels;
import io.skep.control.data.DataUsers;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.StackUpdates;
import io.skep.control.service.dependency.DependencyStartup;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * All that a stack needs on another node: its services, those that they depend on, and those that share their data and
 * so move with them. A project has no services, but only its records.
 */
public record ProtectionScope(
        String stack, ProtectionSettings settings, List<Service> services, List<MountNeed> mounts) {
    /** Returns the scopes of the protected stacks, by name. */
    static List<ProtectionScope> all(ClusterState state) {
        Map<String, Set<String>> users = DataUsers.serviceNames(state);
        return ProtectedMounts.choices(state).keySet().stream()
                .filter(stack -> ProtectedMounts.isProtected(state, stack))
                .sorted()
                .map(stack -> of(state, stack, users))
                .toList();
    }

    /** Reads all services. */
    public static ProtectionScope of(ClusterState state, String stack) {
        return of(state, stack, DataUsers.serviceNames(state));
    }

    private static ProtectionScope of(ClusterState state, String stack, Map<String, Set<String>> users) {
        ProtectionSettings settings = ProtectedMounts.choice(state, stack).getSettings();
        Map<String, Service> services = new TreeMap<>();
        List<MountNeed> mounts = new ArrayList<>();
        Deque<Service> open =
                new ArrayDeque<>(StackLabels.isProject(stack) ? List.of() : StackUpdates.services(state, stack));
        Consumer<String> add =
                name -> Stream.ofNullable(state.services().byName(name)).forEach(open::add);
        for (Service service = open.poll(); service != null; service = open.poll()) {
            if (services.put(DisplayFormat.serviceName(service), service) != null) {
                continue;
            }
            open.addAll(DependencyStartup.direct(state, service));
            open.addAll(state.companionsOf(DisplayFormat.serviceName(service)));
            for (MountNeed mount : MountNeed.of(state, service, settings)) {
                mounts.add(mount);
                for (VolumeRecord volume :
                        mount.need() == MountNeed.Need.COPY ? mount.records(state) : List.<VolumeRecord>of()) {
                    users.getOrDefault(volume.getName(), Set.of()).forEach(add);
                    if (!volume.getHostPath().isEmpty()) {
                        open.addAll(DataUsers.ofHostPath(state, volume));
                    }
                }
            }
        }
        return new ProtectionScope(stack, settings, List.copyOf(services.values()), List.copyOf(mounts));
    }

    /** Like {@link #volumes}, with the stack's data that still has a standby although no service mounts it. */
    public List<VolumeRecord> volumesWithUnused(ClusterState state) {
        return Stream.concat(
                        volumes(state).stream(),
                        state.volumes().values().stream()
                                .filter(volume -> volume.getStack().equals(stack)
                                        && (volume.hasPeriodic() || Replicas.isReplicated(volume))))
                .distinct()
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .toList();
    }

    /** Leaves out the host paths that the app only reads, such as its settings. Their copies suit any moment. */
    List<VolumeRecord> written(ClusterState state, List<VolumeRecord> volumes) {
        Set<String> written = mounts.stream()
                .filter(mount -> mount.data().isWritableData())
                .flatMap(mount -> mount.records(state).stream())
                .map(VolumeRecord::getName)
                .collect(Collectors.toSet());
        return volumes.stream()
                .filter(volume -> volume.getHostPath().isEmpty() || written.contains(volume.getName()))
                .toList();
    }

    /** Returns the records of the data to copy, by name. */
    public List<VolumeRecord> volumes(ClusterState state) {
        return Stream.concat(
                        mounts.stream()
                                .filter(mount -> mount.need() == MountNeed.Need.COPY)
                                .flatMap(mount -> mount.records(state).stream()),
                        ProtectedProjects.recipe(state, stack).stream()
                                .flatMap(recipe -> ProtectedProjects.records(state, recipe)))
                .distinct()
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .toList();
    }
}
