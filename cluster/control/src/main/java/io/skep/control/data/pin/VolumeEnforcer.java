package io.skep.control.data.pin;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.control.data.DataUsers;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.data.volume.SharedVolumeRules;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.Loop;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.service.orchestrator.TaskReplacer;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeHold;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Stops the tasks that must not use a volume any longer, records when a volume has data, and frees {@link UnusedPins}.
 *
 * <p>A task is replaced when its volume is held, or has another generation or owner, and if it has not started yet and
 * its node has lost the file system of a shared volume. A writer is also stopped as soon as its slot has a successor,
 * so an update is stop-first whatever its configuration.
 *
 * <p>It ignores the transaction's budget, because the scheduler must not get ahead of it. Its changes are bounded by
 * the tasks of the volumes that changed.
 */
public final class VolumeEnforcer implements Loop {
    private final TaskReplacer replacer;
    private final Set<String> volumesToCheck = new LinkedHashSet<>();
    /** Each slot is identified by one of its tasks. */
    private final Set<String> slotsToCheck = new LinkedHashSet<>();

    private final List<Task> startedTasks = new ArrayList<>();
    private final List<Task> rejectedTasks = new ArrayList<>();
    private final Set<String> removedNodes = new LinkedHashSet<>();
    private final Map<String, VolumeHold> releasedHolds = new LinkedHashMap<>();

    public VolumeEnforcer(ClusterState state, TaskReplacer replacer) {
        this.replacer = replacer;
        state.volumes().values().forEach(volume -> volumesToCheck.add(volume.getName()));
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.after() instanceof Task task && awaitsPredecessor(task)) {
            slotsToCheck.add(task.getId());
        }
        if (state.volumes().size() == 0) {
            return;
        }
        switch (event.after()) {
            case VolumeRecord volume -> {
                volumesToCheck.add(volume.getName());
                if (event.before() instanceof VolumeRecord before && before.hasHold() && !volume.hasHold()) {
                    releasedHolds.put(volume.getName(), before.getHold());
                }
            }
            case Task task -> {
                if (event.before() instanceof Task before
                        ? task.getVolumeClaimsCount() > before.getVolumeClaimsCount()
                        : NamedMount.mayHaveAny(task)) {
                    slotsToCheck.add(task.getId());
                }
                if (task.getVolumeClaimsCount() > 0 && mayHaveRun(task)) {
                    startedTasks.add(task);
                }
                if (UnusedPins.wasRejected(task)
                        && event.before() instanceof Task before
                        && before.getStatus().getStateValue() <= TaskState.PREPARING_VALUE) {
                    rejectedTasks.add(task);
                }
            }
            case Node node -> {
                if (event.before() instanceof Node before
                        && !SharedVolumeRules.fileSystemId(before).equals(SharedVolumeRules.fileSystemId(node))) {
                    state.tasksOfNode(node.getId()).stream()
                            .flatMap(task -> task.getVolumeClaimsList().stream())
                            .map(VolumeClaim::getName)
                            .sorted()
                            .forEach(volumesToCheck::add);
                }
            }
            case null -> {
                if (event.kind() == Kind.NODE) {
                    removedNodes.add(event.id());
                }
            }
            default -> {}
        }
    }

    /** Only the node can detect that an unpinned volume or a bind source allows just one writer. */
    private static boolean awaitsPredecessor(Task task) {
        return task.getStatus().getState() == TaskState.STARTING
                && TaskWaits.waitsFor(task, WaitingReason.PREDECESSOR_WRITES);
    }

    private static boolean mayHaveRun(Task task) {
        return TaskStates.hasRun(task)
                || task.getStatus().getState() == TaskState.STARTING
                || (task.getStatus().getStateValue() > TaskState.RUNNING_VALUE
                        && !task.getStatus().getContainer().getContainerId().isEmpty());
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        removedNodes.forEach(nodeId -> forgetCopies(transaction, nodeId));
        removedNodes.clear();
        releasedHolds.forEach((name, hold) -> recordRelease(transaction, now, name, hold));
        releasedHolds.clear();
        startedTasks.forEach(task -> recordStart(transaction, task));
        startedTasks.clear();
        rejectedTasks.forEach(task -> UnusedPins.freeAfterRejection(transaction, task));
        rejectedTasks.clear();
        slotsToCheck.forEach(taskId -> stopPredecessors(transaction, taskId));
        slotsToCheck.clear();
        volumesToCheck.forEach(name -> evict(transaction, now, name));
        volumesToCheck.clear();
    }

    private static void recordRelease(Transaction transaction, Instant now, String name, VolumeHold hold) {
        VolumeRecord volume = transaction.state().volumes().get(name);
        if (volume != null) {
            transaction.put(
                    Kind.VOLUME,
                    volume.toBuilder()
                            .setReleasedHold(hold.toBuilder().setSince(ProtoTimes.timestamp(now)))
                            .build());
        }
    }

    private static void forgetCopies(Transaction transaction, String nodeId) {
        for (VolumeRecord volume : transaction.state().volumes().values()) {
            if (VolumeCopies.hasStaleCopy(volume, nodeId)) {
                transaction.put(Kind.VOLUME, VolumeCopies.withoutCopy(volume, nodeId));
            }
        }
    }

    private static void recordStart(Transaction transaction, Task task) {
        for (VolumeClaim claim : task.getVolumeClaimsList()) {
            VolumeRecord volume = transaction.state().volumes().get(claim.getName());
            if (volume == null
                    || volume.getData() == VolumeRecord.Data.ESTABLISHED
                    || !VolumeRecords.isCurrent(volume, task)) {
                continue;
            }
            if (TaskStates.hasRun(task)) {
                transaction.put(
                        Kind.VOLUME,
                        volume.toBuilder()
                                .setData(VolumeRecord.Data.ESTABLISHED)
                                .build());
            } else if (volume.getStartedGeneration() != volume.getGeneration()) {
                transaction.put(
                        Kind.VOLUME,
                        volume.toBuilder()
                                .setStartedGeneration(volume.getGeneration())
                                .build());
            }
        }
    }

    private void stopPredecessors(Transaction transaction, String taskId) {
        ClusterState state = transaction.state();
        Task task = state.tasks().get(taskId);
        List<Task> slot = task == null ? List.of() : replacer.desiredInSlot(state, task);
        if (slot.size() < 2) {
            return;
        }
        List<String> needed = VolumePlacement.of(state, slot.getLast()).volumes().stream()
                .map(VolumeRecord::getName)
                .toList();
        for (Task older : slot.subList(0, slot.size() - 1)) {
            boolean awaited = awaitsPredecessor(slot.getLast())
                    && older.getNodeId().equals(slot.getLast().getNodeId());
            if (awaited
                    || NamedMount.of(older).stream()
                            .anyMatch(mount -> mount.isWriter() && needed.contains(mount.name()))) {
                TaskStates.raiseDesiredState(transaction, older, TaskState.SHUTDOWN);
            }
        }
    }

    /** Tasks that used different copies before their volume was pinned keep them until an administrator chooses. */
    private static boolean keepsTasksUntilChosen(VolumeRecord volume) {
        return volume.getAmbiguous()
                && volume.getNodeId().isEmpty()
                && !volume.hasHold()
                && !RestoredVolumes.hasConflict(volume);
    }

    private void evict(Transaction transaction, Instant now, String name) {
        VolumeRecord volume = transaction.state().volumes().get(name);
        if (volume == null || keepsTasksUntilChosen(volume)) {
            return;
        }
        List<Task> evicted = DataUsers.activeTasks(transaction.state(), name).stream()
                .filter(task -> TaskStates.isDesired(task)
                        && (volume.hasHold()
                                || !VolumeRecords.isCurrent(volume, task)
                                || RestoredVolumes.mayStartUnchecked(volume, task)
                                || SharedVolumeRules.isStranded(transaction.state(), volume, task)))
                .sorted(Comparator.comparing(Task::getId))
                .toList();
        evicted.forEach(task -> replacer.replace(transaction, now, task));
    }

    @Override
    public @Nullable Instant nextWake() {
        return null;
    }
}
