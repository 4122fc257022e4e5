package io.skep.control.data;

import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataUse;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Says who uses a volume or a host path, and whether they have stopped. Operations on data ask this class, and do not
 * search the tasks and services themselves.
 */
public final class DataUsers {
    private DataUsers() {}

    /** Returns the tasks that may still have a volume mounted: all that their nodes have not reported as terminated. */
    public static List<Task> activeTasks(ClusterState state, String name) {
        return state.tasksOfVolume(name).stream()
                .filter(task -> !TaskStates.isTerminal(task))
                .toList();
    }

    public static Stream<Task> activeTasks(ClusterState state, Collection<String> volumes) {
        return volumes.stream().flatMap(name -> activeTasks(state, name).stream());
    }

    /**
     * Returns whether no task or project uses these volumes any longer. A task on a node that is down may still write,
     * which matters only on the node that does the work.
     */
    public static boolean haveStopped(ClusterState state, Collection<String> volumes, String nodeId) {
        return activeTasks(state, volumes)
                        .allMatch(task -> !task.getNodeId().equals(nodeId) && TaskStates.isStopped(state, task))
                && volumes.stream().noneMatch(name -> isProjectRunning(state, name, nodeId));
    }

    private static boolean isProjectRunning(ClusterState state, String name, String nodeId) {
        VolumeRecord volume = state.volumes().get(name);
        return volume != null
                && volume.hasProject()
                && ProtectedProjects.report(state, nodeId, volume.getProject().getName()).stream()
                        .flatMap(project -> project.getContainersList().stream())
                        .anyMatch(ProtectedProjects::isActive);
    }

    /** Returns the tasks that mount a volume on a node, and have not stopped. */
    public static List<Task> runningOn(ClusterState state, String volume, String nodeId) {
        return state.tasksOfNode(nodeId).stream()
                .filter(task -> !TaskStates.isStopped(state, task) && mounts(task, volume, ""))
                .toList();
    }

    /**
     * Returns the tasks that mount a volume or a host path, and are shutting down. Reads all tasks.
     *
     * @param path empty for none
     */
    public static List<Task> stoppingTasks(ClusterState state, String volume, String path) {
        return state.tasks().values().stream()
                .filter(task ->
                        !TaskStates.isDesired(task) && !TaskStates.isStopped(state, task) && mounts(task, volume, path))
                .toList();
    }

    private static boolean mounts(Task task, String volume, String path) {
        return NamedMount.of(task).stream().anyMatch(mount -> mount.name().equals(volume))
                || (!path.isEmpty()
                        && MountData.declared(task.getSpec()).stream()
                                .map(MountData::name)
                                .anyMatch(source -> source.startsWith("/")
                                        && MountLabels.normalized(source).equals(MountLabels.normalized(path))));
    }

    /**
     * Checks that no service mounts a volume, except for those that are down. Reads all services.
     *
     * @throws CommandException naming the services
     */
    public static void requireUnused(ClusterState state, String name) {
        Set<String> services =
                serviceNames(state, service -> !service.getDown()).get(name);
        if (services != null) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION,
                    "volume " + name + " is in use by service " + String.join(", ", services)
                            + "; remove the service or its mount first, or run: skep compose down");
        }
    }

    /** Returns the names of the services that mount each local named volume. Reads all services. */
    public static Map<String, Set<String>> serviceNames(ClusterState state) {
        return serviceNames(state, _ -> true);
    }

    /** The same for some of the services. */
    public static Map<String, Set<String>> serviceNames(ClusterState state, Predicate<Service> included) {
        Map<String, Set<String>> names = new TreeMap<>();
        for (Service service :
                state.services().values().stream().filter(included).toList()) {
            for (NamedMount mount : NamedMount.ofAllSlots(state, service)) {
                names.computeIfAbsent(mount.name(), _ -> new TreeSet<>()).add(DisplayFormat.serviceName(service));
            }
        }
        return names;
    }

    /**
     * Returns the services that use a host path on its node, running or stopped, by name. Reads all services. One of
     * another stack that mounts a directory above it, such as a file manager, does not count.
     */
    public static List<Service> ofHostPath(ClusterState state, VolumeRecord volume) {
        return state.services().values().stream()
                .filter(service -> !mountsIn(volume, service).isEmpty() && usesNode(state, service, volume.getNodeId()))
                .sorted(Comparator.comparing(DisplayFormat::serviceName))
                .toList();
    }

    /** Returns the binds through which a service reaches the host path of a record. */
    public static List<Mount> mountsIn(VolumeRecord volume, Service service) {
        // Rules out most services without parsing their mounts.
        List<String> names = List.of(volume.getHostPath().split("/", -1));
        if (!StackUpdates.stackOf(service).equals(volume.getStack())
                && service.getSpec().getTask().getContainer().getMountsList().stream()
                        .noneMatch(mount -> names.stream().allMatch(mount.getSource()::contains))) {
            return List.of();
        }
        return MountData.fixedBinds(service.getSpec().getTask())
                .filter(mount -> DataRecords.covers(volume, MountLabels.normalized(mount.getSource()))
                        || (StackUpdates.stackOf(service).equals(volume.getStack())
                                && MountLabels.isReplaceable(mount.getSource())
                                && volume.getHostPath().startsWith(MountLabels.normalized(mount.getSource()) + "/")))
                .toList();
    }

    /** Returns whether a service has a task on a node, or has last written to a host path there. */
    public static boolean usesNode(ClusterState state, Service service, String nodeId) {
        return state.tasksOfService(service.getId()).stream()
                        .anyMatch(task -> task.getNodeId().equals(nodeId) && !TaskStates.isTerminal(task))
                || (!TaskStates.isJob(service)
                        && MountData.fixedBinds(service.getSpec().getTask())
                                .anyMatch(mount -> lastNodes(state, service, MountLabels.normalized(mount.getSource()))
                                        .contains(nodeId)));
    }

    /** Returns the IDs of the nodes on which a stack's service has last written to a path. */
    public static List<String> lastNodes(ClusterState state, Service service, String path) {
        return DataRecords.latestCopies(state, path).stream()
                .filter(use -> use.getService().equals(DisplayFormat.serviceName(service)))
                .map(DataUse::getNodeId)
                .distinct()
                .toList();
    }

    /**
     * Returns the newest desired task of each slot that may mount a volume. Each has its service's current spec, as its
     * replacement on another node would. Reads all services.
     */
    public static List<Task> currentTasks(ClusterState state) {
        List<Task> current = new ArrayList<>();
        for (Service service : movableServices(state)) {
            Map<Long, Task> slots = new TreeMap<>();
            desiredTasks(state, service)
                    .sorted(Comparator.comparing(TaskStates::createdAt).thenComparing(Task::getId))
                    .forEach(task -> slots.put(task.getSlot(), task));
            for (Task task : slots.values()) {
                current.add(
                        task.toBuilder().setSpec(service.getSpec().getTask()).build());
            }
        }
        return current;
    }

    /**
     * Returns the {@link #nextTask} of each slot of the services that mount data but have no task now: stopped ones,
     * those scaled to zero, and jobs between runs. Reads all services.
     */
    public static List<Task> idleTasks(ClusterState state) {
        return movableServices(state).stream()
                .filter(service -> desiredTasks(state, service).findAny().isEmpty())
                .flatMap(service ->
                        NamedMount.slotsWithData(state, service).stream().map(slot -> nextTask(service, slot)))
                .toList();
    }

    private static List<Service> movableServices(ClusterState state) {
        return state.services().values().stream()
                .filter(service -> NamedMount.mayHaveAny(service) && !TaskStates.isGlobal(service))
                .toList();
    }

    private static Stream<Task> desiredTasks(ClusterState state, Service service) {
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> TaskStates.isDesired(task) && !TaskStates.isTerminal(task));
    }

    /** Returns the task that a slot would get next. It is never stored. */
    public static Task nextTask(Service service, long slot) {
        return Task.newBuilder()
                .setId(service.getId() + "." + slot)
                .setServiceId(service.getId())
                .setServiceAnnotations(ProtectedMounts.annotations(service))
                .setSlot(slot)
                .setSpec(service.getSpec().getTask())
                .setEndpoint(service.getEndpoint())
                .setDesiredState(TaskState.RUNNING)
                .build();
    }
}
