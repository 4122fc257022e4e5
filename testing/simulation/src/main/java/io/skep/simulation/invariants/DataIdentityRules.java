package io.skep.simulation.invariants;

import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateVolume;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks that a task of a stack starts on the data that its mount last had, also after the stack was removed, unless a
 * command chose other data. As in Docker, a running service may leave a node that is down or drained.
 *
 * <p>It follows a volume until a task has used it with a pin; from then on, {@link VolumeRules} does.
 */
public final class DataIdentityRules {
    /** A task that was reported as running, and its first write. */
    private record Use(Task task, long write) {}

    private final ViolationRecorder verdict;
    private final SimulatedVolumes volumes;

    /** By volume name. */
    private final Map<String, Use> latest = new HashMap<>();

    /** By volume name and task ID: the use whose data an assigned task must find. */
    private final Map<String, Map<String, Use>> expected = new HashMap<>();

    /** By task ID and volume name. */
    private final Map<String, Map<String, Long>> firstWrites = new HashMap<>();

    public DataIdentityRules(ViolationRecorder verdict, SimulatedVolumes volumes) {
        this.verdict = verdict;
        this.volumes = volumes;
    }

    /** Observes an entry and the operators' commands in it. */
    public void committed(CommittedChange change, Collection<Command> commands) {
        for (Command command : commands) {
            UpdateVolume update = command.getUpdateVolume();
            if (update.hasRelease() || update.hasAdopt()) {
                forget(update.getName());
            } else if (command.getUpdateBackups().hasRestoreVolume()) {
                forget(command.getUpdateBackups().getRestoreVolume().getVolume());
            }
        }
        for (List<CommittedChange.OfTask> tasks : change.tasks().values()) {
            for (CommittedChange.OfTask each : tasks) {
                Task before = each.before();
                Task task = each.after();
                if (task == null
                        || (before != null
                                && before.getStatus().getState()
                                        == task.getStatus().getState())) {
                    continue;
                }
                for (String name : VolumePredicates.mounted(task)) {
                    if (TaskPredicates.is(task, TaskState.ASSIGNED)) {
                        assigned(change.after(), task, name);
                    } else if (TaskPredicates.is(task, TaskState.RUNNING) && TaskPredicates.isWanted(task)) {
                        running(task, name);
                    }
                }
            }
        }
    }

    private void forget(String name) {
        latest.remove(name);
        expected.remove(name);
    }

    private void assigned(ClusterState state, Task task, String name) {
        Use use = latest.get(name);
        if (use == null) {
            return;
        }
        Node former = state.nodes().get(use.task().getNodeId());
        boolean failsOver = use.task().getServiceId().equals(task.getServiceId())
                && (former == null
                        || former.getStatus().getState() == NodeStatus.State.DOWN
                        || former.getSpec().getAvailability() == Availability.DRAIN);
        if (failsOver) {
            latest.remove(name);
        } else {
            expected.computeIfAbsent(name, _ -> new HashMap<>()).put(task.getId(), use);
        }
    }

    private void running(Task task, String name) {
        Long write = firstWrites.getOrDefault(task.getId(), Map.of()).get(name);
        if (task.getVolumeClaimsList().stream()
                .anyMatch(claim -> claim.getName().equals(name))) {
            latest.remove(name);
        } else if (write != null) {
            latest.put(name, new Use(task, write));
        }
    }

    /** Checks a container that has made its first writes. */
    public void onContainerStart(Task task) {
        for (String name : VolumePredicates.mounted(task)) {
            long write = volumes.open(task.getNodeId(), name).lastWrite();
            firstWrites.computeIfAbsent(task.getId(), _ -> new HashMap<>()).put(name, write);
            Use use = expected.getOrDefault(name, Map.of()).get(task.getId());
            if (use != null && !volumes.contains(write, use.write())) {
                throw verdict.violation(
                        "data identity",
                        Invariants.describe(task) + " starts without the data that volume " + name + " last had on "
                                + use.task().getNodeId());
            }
        }
    }
}
