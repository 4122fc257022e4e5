package io.skep.control.volume;

import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The services that mount data but have no task now: stopped ones, those scaled to zero, and jobs between runs. Each
 * slot is represented by the task that it would get next, which is never stored.
 */
public final class IdleUsers {
    private final ClusterState state;
    private final List<Task> all = new ArrayList<>();
    private final Map<String, List<Task>> byVolume = new HashMap<>();

    /** Reads all services. */
    public IdleUsers(ClusterState state) {
        this.state = state;
        for (Service service : state.services().values()) {
            if (NamedMount.mayHaveAny(service)
                    && !TaskStates.isGlobal(service)
                    && state.tasksOfService(service.getId()).stream()
                            .noneMatch(task -> TaskStates.isDesired(task) && !TaskStates.isTerminal(task))) {
                ServiceSlots.withData(state, service).forEach(slot -> add(nextTask(service, slot)));
            }
        }
    }

    /** Returns the task that represents a slot. */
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

    private void add(Task task) {
        all.add(task);
        VolumePlacement.of(state, task)
                .volumes()
                .forEach(volume -> byVolume.computeIfAbsent(volume.getName(), _ -> new ArrayList<>())
                        .add(task));
    }

    public List<Task> tasks() {
        return List.copyOf(all);
    }

    public List<Task> tasksOf(VolumeGroup group) {
        return group.volumes().stream()
                .flatMap(volume -> byVolume.getOrDefault(volume.getName(), List.of()).stream())
                .distinct()
                .toList();
    }

    /**
     * Returns the volumes that move with one, so that no idle service finds its volumes on two nodes. Running tasks do
     * not stay for an idle service whose other data cannot move.
     */
    public VolumeGroup group(VolumeGroup.Finder finder, VolumeRecord volume) {
        VolumeGroup needed = finder.of(List.of(volume));
        VolumeGroup whole = extend(finder, needed);
        return needed.tasks().isEmpty() || whole.drainObstacle(state) == null ? whole : needed;
    }

    /** Returns the volumes that share a standby and fail over with one. All of them give the same answer. */
    public VolumeGroup failoverGroup(VolumeGroup.Finder finder, VolumeRecord volume) {
        VolumeGroup needed = finder.of(List.of(volume));
        VolumeGroup whole = extend(finder, needed);
        return whole.tasks().isEmpty() || whole.volumes().stream().allMatch(PeriodicCopies::usesStandby)
                ? whole
                : needed;
    }

    private VolumeGroup extend(VolumeGroup.Finder finder, VolumeGroup needed) {
        VolumeGroup whole = needed;
        for (int size = 0; size < whole.volumes().size(); ) {
            size = whole.volumes().size();
            Stream<VolumeRecord> others = tasksOf(whole).stream()
                    .flatMap(task -> VolumePlacement.of(state, task).volumes().stream())
                    .filter(other -> other.getKind() == VolumeRecord.Kind.PINNED
                            && other.getNodeId().equals(needed.sourceId()));
            whole = finder.of(Stream.concat(whole.volumes().stream(), others).toList());
        }
        return whole;
    }
}
