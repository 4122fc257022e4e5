package io.skep.control.data.pin;

import io.skep.control.data.mount.MountIndex;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.VolumeAdoption;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds the services and tasks that mount a volume. Results are never invalidated, so an instance serves one turn of
 * the {@link VolumePinner}.
 */
final class VolumeUseCache {
    private final MountIndex index;

    /** The mounts of the services with slot numbers in their volume names, by volume name. */
    private @Nullable Map<String, List<Use>> slotUses;

    /** The assigned tasks, by service ID and volume name. */
    private final Map<String, Map<String, List<Task>>> tasksByService = new HashMap<>();

    /** The volume names of the unassigned tasks, by service ID. */
    private final Map<String, Set<String>> awaitedByService = new HashMap<>();

    record Use(Service service, NamedMount mount) {}

    VolumeUseCache(MountIndex index) {
        this.index = index;
    }

    /** Returns the assigned tasks of some services that mount a volume. */
    List<Task> tasks(ClusterState state, Set<String> serviceIds, NamedMount mount) {
        List<Task> tasks = new ArrayList<>();
        for (String id : serviceIds) {
            tasks.addAll(tasksByService
                    .computeIfAbsent(id, _ -> tasksByVolume(state, id))
                    .getOrDefault(mount.name(), List.of()));
        }
        return tasks;
    }

    boolean awaitsNode(ClusterState state, Service service, NamedMount mount) {
        return awaitedByService
                .computeIfAbsent(
                        service.getId(),
                        id -> state.tasksOfService(id).stream()
                                .filter(task -> TaskStates.isDesired(task) && !VolumeAdoption.isAssigned(task))
                                .flatMap(task -> NamedMount.of(task).stream())
                                .map(NamedMount::name)
                                .collect(Collectors.toSet()))
                .contains(mount.name());
    }

    /** Returns whether the given mount, or any other mount of the same volume, matches. */
    boolean anyUser(ClusterState state, Service service, NamedMount mount, Predicate<Use> wanted) {
        return wanted.test(new Use(service, mount))
                || uses(state, mount.name()).stream().anyMatch(wanted);
    }

    /** Returns the mounts of a volume in all services. */
    private List<Use> uses(ClusterState state, String name) {
        List<Use> uses = new ArrayList<>(slotUses(state).getOrDefault(name, List.of()));
        for (String id : index.servicesWithFixedName(name)) {
            Service user = state.services().get(id);
            if (user != null) {
                NamedMount.of(user, TaskStates.isGlobal(user) ? 0 : 1).stream()
                        .filter(mount -> mount.name().equals(name))
                        .forEach(mount -> uses.add(new Use(user, mount)));
            }
        }
        return uses;
    }

    private Map<String, List<Use>> slotUses(ClusterState state) {
        Map<String, List<Use>> known = slotUses;
        if (known == null) {
            known = new HashMap<>();
            for (String id : index.servicesWithSlotNames()) {
                Service user = state.services().get(id);
                if (user != null) {
                    for (NamedMount mount : NamedMount.ofAllSlots(state, user)) {
                        known.computeIfAbsent(mount.name(), _ -> new ArrayList<>())
                                .add(new Use(user, mount));
                    }
                }
            }
            slotUses = known;
        }
        return known;
    }

    private static Map<String, List<Task>> tasksByVolume(ClusterState state, String serviceId) {
        Map<String, List<Task>> tasks = new HashMap<>();
        for (Task task : state.tasksOfService(serviceId)) {
            if (VolumeAdoption.isAssigned(task)) {
                NamedMount.of(task).stream()
                        .map(NamedMount::name)
                        .distinct()
                        .forEach(name -> tasks.computeIfAbsent(name, _ -> new ArrayList<>())
                                .add(task));
            }
        }
        return tasks;
    }
}
