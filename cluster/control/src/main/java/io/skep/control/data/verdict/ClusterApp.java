package io.skep.control.data.verdict;

import io.skep.apitypes.finding.Finding;
import io.skep.common.label.StackLabels;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.model.TaskStates;
import io.skep.control.service.dependency.DependencyStartup;
import io.skep.control.service.scheduler.Scheduler;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * A stack, or a service that belongs to none.
 *
 * @param services sorted by name
 */
public record ClusterApp(String name, boolean isStack, List<Service> services) {
    /** Returns all apps, by name. */
    public static List<ClusterApp> all(ClusterState state) {
        Map<String, List<Service>> stacks = new HashMap<>();
        List<ClusterApp> apps = new ArrayList<>();
        state.services().values().stream()
                .sorted(Comparator.comparing(DisplayFormat::serviceName))
                .forEach(service -> {
                    String stack = service.getSpec().getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, "");
                    if (stack.isEmpty()) {
                        apps.add(new ClusterApp(DisplayFormat.serviceName(service), false, List.of(service)));
                    } else {
                        stacks.computeIfAbsent(stack, _ -> new ArrayList<>()).add(service);
                    }
                });
        stacks.forEach((stack, services) -> apps.add(new ClusterApp(stack, true, services)));
        apps.sort(Comparator.comparing(ClusterApp::name));
        return apps;
    }

    /** Returns its services, and then those of other apps that they depend on. */
    Collection<Service> withDependencies(ClusterState state) {
        Map<String, Service> all = new LinkedHashMap<>();
        services.forEach(service -> all.put(service.getId(), service));
        services.forEach(
                service -> DependencyStartup.needed(state, service).forEach(needed -> all.put(needed.getId(), needed)));
        return all.values();
    }

    /** Returns whether the owner has asked for a second copy of any part of it. */
    boolean wantsStandby(ClusterState state) {
        return (isStack && ProtectedMounts.isProtected(state, name))
                || volumes(state).anyMatch(ClusterApp::wantsCopy);
    }

    static boolean wantsCopy(VolumeRecord volume) {
        return volume.getReplication().getWanted() || volume.hasPeriodicWish();
    }

    Stream<VolumeRecord> volumes(ClusterState state) {
        return services.stream().flatMap(service -> volumes(state, service).stream());
    }

    /** Returns the records of the data that a service keeps on one node, also while it has no task. */
    static List<VolumeRecord> volumes(ClusterState state, Service service) {
        return tasksOrNext(state, service).stream()
                .flatMap(task -> volumes(state, task).stream())
                .distinct()
                .toList();
    }

    static List<VolumeRecord> volumes(ClusterState state, Task task) {
        return VolumePlacement.of(state, task).volumes().stream()
                .filter(volume -> volume.getKind() == VolumeRecord.Kind.PINNED
                        && !volume.getNodeId().isEmpty())
                .toList();
    }

    /** Returns the tasks of a service that have a node and are to stay there. */
    static List<Task> placedTasks(ClusterState state, Service service) {
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> TaskStates.isDesired(task) && Scheduler.usesNodeResources(task))
                .sorted(Comparator.comparingLong(Task::getSlot).thenComparing(Task::getId))
                .toList();
    }

    /** Adds the next task of each slot that has data but no placed task. */
    static List<Task> tasksOrNext(ClusterState state, Service service) {
        List<Task> tasks = new ArrayList<>(placedTasks(state, service));
        if (NamedMount.mayHaveAny(service) && !TaskStates.isGlobal(service)) {
            Set<Long> idle = new TreeSet<>(NamedMount.slotsWithData(state, service));
            tasks.forEach(task -> idle.remove(task.getSlot()));
            idle.forEach(slot -> tasks.add(StandbyTaskSpecs.next(state, service, slot)));
        }
        return tasks;
    }

    Finding.Subject subject() {
        return isStack
                ? Finding.Subject.stack(name)
                : new Finding.Subject("service", services.getFirst().getId(), name);
    }
}
