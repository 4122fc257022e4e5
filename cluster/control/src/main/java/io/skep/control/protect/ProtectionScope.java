package io.skep.control.protect;

import io.skep.control.dependency.DependencyStartup;
import io.skep.control.model.StackUpdates;
import io.skep.control.volume.HostPathMoves;
import io.skep.control.volume.ProtectedMounts;
import io.skep.control.volume.VolumeRecords;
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
import java.util.stream.Stream;

/**
 * All that a stack needs on another node: its services, those that they depend on, and those that share their data and
 * so move with them.
 */
public record ProtectionScope(
        String stack, ProtectionSettings settings, List<Service> services, List<MountNeed> mounts) {
    /** Returns the scopes of the protected stacks, by name. */
    static List<ProtectionScope> all(ClusterState state) {
        return ProtectedMounts.choices(state).keySet().stream()
                .filter(stack -> ProtectedMounts.isProtected(state, stack))
                .sorted()
                .map(stack -> of(state, stack))
                .toList();
    }

    /** Reads all services. */
    public static ProtectionScope of(ClusterState state, String stack) {
        ProtectionSettings settings = ProtectedMounts.choice(state, stack).getSettings();
        Map<String, Set<String>> users = VolumeRecords.serviceNames(state);
        Map<String, Service> services = new TreeMap<>();
        List<MountNeed> mounts = new ArrayList<>();
        Deque<Service> open = new ArrayDeque<>(StackUpdates.services(state, stack));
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
                        open.addAll(HostPathMoves.users(state, volume));
                    }
                }
            }
        }
        return new ProtectionScope(stack, settings, List.copyOf(services.values()), List.copyOf(mounts));
    }

    /** Returns the records of the data to copy, by name. */
    public List<VolumeRecord> volumes(ClusterState state) {
        return mounts.stream()
                .filter(mount -> mount.need() == MountNeed.Need.COPY)
                .flatMap(mount -> mount.records(state).stream())
                .distinct()
                .sorted(Comparator.comparing(VolumeRecord::getName))
                .toList();
    }
}
