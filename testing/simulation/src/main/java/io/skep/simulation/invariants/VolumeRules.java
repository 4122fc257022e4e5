package io.skep.simulation.invariants;

import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks on the containers that a pinned or shared volume has one writer, and that every task starts on its latest
 * data.
 *
 * <p>A container writes to its volumes when it starts and just before it exits, and each write counts as acknowledged.
 * Only an operator's command excuses a task from seeing one: the tasks that it stops are given up, and so are their
 * writes, whenever they make them. Nothing excuses a second writer of a shared volume's directory.
 */
public final class VolumeRules implements VolumeObserver {
    private static final String WRITERS = "single writer";
    private static final String DATA = "current data";

    /** What is known about a volume since it was pinned. */
    private static final class History {
        /** The last acknowledged write, or 0 if a task may start on any data. */
        long acknowledged;

        final Set<String> givenUp = new HashSet<>();

        /** The tasks that were scheduled before the volume was pinned, which may overlap in their slot. */
        final Set<String> earlier = new HashSet<>();
    }

    private final ViolationRecorder verdict;
    private final SimulatedVolumes volumes;
    private final Map<String, History> histories = new HashMap<>();
    private final Map<String, Long> adoptedGenerations = new HashMap<>();
    private final Map<String, Task> running = new LinkedHashMap<>();

    /** The copies that each running task has mounted. It keeps one that a restore replaces. */
    private final Map<String, Map<String, SimulatedVolumes.Copy>> mounts = new HashMap<>();

    /** All tasks with volumes that were ever assigned; a node may start one that the state no longer has. */
    private final Map<String, Task> assigned = new HashMap<>();

    private ClusterState latest = ClusterState.empty();

    public VolumeRules(ViolationRecorder verdict, SimulatedVolumes volumes) {
        this.verdict = verdict;
        this.volumes = volumes;
    }

    /** Observes an entry and the operators' commands in it. */
    public void committed(CommittedChange change, Collection<Command> commands) {
        ClusterState state = change.after();
        latest = state;
        change.tasks().values().stream()
                .flatMap(List::stream)
                .map(CommittedChange.OfTask::task)
                .forEach(task -> {
                    if (task.getSpec().getContainer().getMountsCount() > 0
                            && task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE) {
                        assigned.put(task.getId(), task);
                    }
                });
        histories.keySet().removeIf(name -> !VolumePredicates.isPinned(state, name));
        state.volumes().values().forEach(volume -> {
            String name = volume.getName();
            if (VolumePredicates.isPinned(state, name) && !histories.containsKey(name)) {
                History history = new History();
                history.earlier.addAll(assigned.keySet());
                histories.put(name, history);
                giveUp(state, name);
            }
            VolumeJob restore = succeededRestore(change.before().volumes().get(name), volume);
            if (restore != null) {
                giveUp(state, name);
                History history = histories.get(name);
                if (history != null) {
                    history.acknowledged = volumes.restores.getOrDefault(restore.getId(), 0L);
                }
            }
        });
        for (Command command : commands) {
            if (command.getUpdateVolume().hasRelease()
                    || command.getUpdateVolume().hasAdopt()) {
                giveUp(state, command.getUpdateVolume().getName());
            }
            VolumeRecord volume = state.volumes().get(command.getUpdateVolume().getName());
            if (volume != null && command.getUpdateVolume().hasAdopt()) {
                adoptedGenerations.put(volume.getName(), volume.getGeneration());
            }
        }
    }

    /** Returns the restore that a change completes. The same entry may start the next job, which overwrites it. */
    private @Nullable VolumeJob succeededRestore(@Nullable VolumeRecord before, VolumeRecord after) {
        VolumeJob job = after.getJob();
        if (job.getRestore() && job.getPhase() == VolumeJob.Phase.SUCCEEDED) {
            return before == null || !before.getJob().equals(job) ? job : null;
        }
        if (before == null || before.getJob().getId().equals(job.getId())) {
            return null;
        }
        VolumeJob overwritten = before.getJob();
        return overwritten.getPhase() == VolumeJob.Phase.FINISHING
                        && volumes.restores.containsKey(overwritten.getId())
                        && after.getGeneration() > before.getGeneration()
                        && (SimulatedVolumes.isShared(after.getName())
                                || after.getNodeId().equals(overwritten.getNodeId()))
                ? overwritten
                : null;
    }

    private void giveUp(ClusterState state, String name) {
        History history = histories.get(name);
        if (history != null) {
            history.acknowledged = 0;
            assigned.keySet().stream()
                    .filter(id -> !TaskPredicates.isLive(state.tasks().get(id)))
                    .forEach(history.givenUp::add);
        }
    }

    /** A restore on the owner intentionally replaces the data, even if the node fails before it can report. */
    @Override
    public void onRestore(String nodeId, String name) {
        VolumeRecord volume = latest.volumes().get(name);
        History history = histories.get(name);
        if (volume != null
                && history != null
                && (SimulatedVolumes.isShared(name) || volume.getNodeId().equals(nodeId))) {
            history.acknowledged = 0;
        }
    }

    @Override
    public void onContainerStart(Task task) {
        for (String name : VolumePredicates.mounted(task)) {
            SimulatedVolumes.Copy copy = volumes.open(task.getNodeId(), name);
            mounts.computeIfAbsent(task.getId(), _ -> new HashMap<>()).put(name, copy);
            long found = copy.lastWrite();
            History history = histories.get(name);
            if (history == null) {
                continue;
            }
            if (VolumePredicates.writes(task, name)) {
                running.values().forEach(other -> checkWriters(name, history, task, other));
            }
            if (!history.givenUp.contains(task.getId()) && !volumes.contains(found, history.acknowledged)) {
                throw verdict.violation(
                        DATA,
                        Invariants.describe(task) + " starts on a copy of volume " + name + " that ends with write "
                                + found + " and lacks the acknowledged write " + history.acknowledged);
            }
        }
        running.put(task.getId(), task);
        write(task);
    }

    /** Here, the writes of an update's isolated tasks count as acknowledged too. */
    @Override
    public void onUndo(String nodeId, String name) {
        onRestore(nodeId, name);
    }

    private void checkWriters(String name, History history, Task task, Task other) {
        if (VolumePredicates.writes(other, name) && conflict(name, history, task, other)) {
            throw verdict.violation(
                    WRITERS,
                    Invariants.describe(task) + " starts while " + Invariants.describe(other) + " writes to volume "
                            + name);
        }
    }

    private boolean conflict(String name, History history, Task task, Task other) {
        if (SimulatedVolumes.isShared(name)) {
            return mounted(task, name).equals(mounted(other, name));
        } else if (history.givenUp.contains(task.getId())) {
            return false;
        }
        return other.getNodeId().equals(task.getNodeId())
                ? other.getServiceId().equals(task.getServiceId())
                        && other.getSlot() == task.getSlot()
                        && !history.earlier.contains(other.getId())
                        && !history.earlier.contains(task.getId())
                : !history.givenUp.contains(other.getId());
    }

    private SimulatedVolumes.Copy mounted(Task task, String name) {
        return Objects.requireNonNull(
                mounts.getOrDefault(task.getId(), Map.of()).get(name));
    }

    @Override
    public void onContainerExit(String taskId) {
        Task task = running.remove(taskId);
        if (task != null) {
            write(task);
            mounts.remove(taskId);
        }
    }

    private void write(Task task) {
        for (String name : VolumePredicates.mounted(task)) {
            if (VolumePredicates.writes(task, name)) {
                long write = volumes.write(mounted(task, name));
                History history = histories.get(name);
                boolean replaced = !mounted(task, name).equals(volumes.find(task.getNodeId(), name));
                if (history != null
                        && !history.givenUp.contains(task.getId())
                        && !(replaced && !TaskPredicates.isLive(assigned.get(task.getId())))) {
                    history.acknowledged = write;
                }
            }
        }
    }

    /** Returns whether an operator adopted a copy of a task's volume that was deleted during the request. */
    boolean lacksAdoptedCopy(ClusterState state, Task task) {
        return VolumePredicates.records(state, task).stream()
                .anyMatch(volume -> adoptedGenerations.getOrDefault(volume.getName(), 0L) == volume.getGeneration()
                        && volumes.find(task.getNodeId(), volume.getName()) == null);
    }

    @Override
    public boolean isWritten(String nodeId, String name) {
        return running.values().stream()
                .anyMatch(task -> task.getNodeId().equals(nodeId) && VolumePredicates.writes(task, name));
    }

    @Override
    public boolean isMounted(String nodeId, String name) {
        return running.values().stream()
                .anyMatch(task -> task.getNodeId().equals(nodeId)
                        && VolumePredicates.mounted(task).contains(name));
    }
}
