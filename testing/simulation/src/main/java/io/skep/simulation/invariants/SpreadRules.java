package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** Checks that no task stays on a lost node and that replicas are spread evenly. */
final class SpreadRules {
    private static final String RULE = "placement";

    private final ViolationRecorder verdict;

    /** The services with a failed task, whose node the scheduler may avoid. */
    private final Set<String> failing = new HashSet<>();

    SpreadRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    /**
     * Checks a step.
     *
     * @param onlyAdds whether no task stopped being wanted, ended or was removed in it
     */
    void check(CommittedChange change, boolean onlyAdds) {
        boolean sameNodes = change.before().nodes() == change.after().nodes();
        if (!sameNodes) {
            change.after().tasks().values().forEach(task -> checkNode(change.after(), task));
        }
        change.forEachService((service, tasks) -> {
            if (tasks.stream().anyMatch(each -> TaskPredicates.endedByItself(each.task()))) {
                failing.add(service.getId());
            }
            // Otherwise the state after the step is not the one in which the scheduler chose.
            if (sameNodes && onlyAdds && !TaskPredicates.isGlobal(service) && !failing.contains(service.getId())) {
                checkSpread(change, service, tasks);
            }
        });
    }

    private void checkNode(ClusterState state, Task task) {
        if (!TaskPredicates.isLive(task)
                || task.getServiceId().isEmpty()
                || task.getNodeId().isEmpty()) {
            return;
        }
        if (TaskPredicates.lostNode(state, task)
                && !VolumePredicates.awaitsMove(state, task)
                && !HandoverRules.awaitsReplacement(state, task)) {
            throw verdict.violation(RULE, Invariants.describe(task) + " stays on a node that is gone, down or drained");
        }
        Node node = Objects.requireNonNull(state.nodes().get(task.getNodeId()));
        if (node.getSpec().getAvailability() == Availability.ACTIVE
                && task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE
                && !TaskPredicates.meets(state, task, task.getSpec().getPlacement())) {
            throw verdict.violation(
                    RULE, Invariants.describe(task) + " stays on a node that does not meet its constraints");
        }
    }

    /** The writer of a shared volume prefers the architecture of the volume's last node to an even spread. */
    private static boolean keepsArchitecture(ClusterState before, Task task, Node other) {
        String chosen = architecture(before, task.getNodeId());
        return !chosen.equals(architecture(before, other.getId()))
                && VolumePredicates.records(before, task).stream()
                        .filter(volume -> VolumePredicates.writtenShared(task).contains(volume.getName()))
                        .anyMatch(volume -> chosen.equals(architecture(before, volume.getNodeId())));
    }

    private static String architecture(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);
        return node == null ? "" : node.getDescription().getPlatform().getArchitecture();
    }

    private void checkSpread(CommittedChange change, Service service, List<CommittedChange.OfTask> tasks) {
        ClusterState state = change.after();
        List<Task> placed = tasks.stream()
                .filter(each ->
                        each.before() == null || each.before().getNodeId().isEmpty())
                .map(CommittedChange.OfTask::asScheduled)
                .filter(task -> !task.getNodeId().isEmpty())
                // A rebalance chooses the node by where the other tasks will be.
                .filter(task ->
                        TaskPredicates.inSlot(state, service, task).stream().noneMatch(HandoverRules::isRebalancing))
                .toList();
        if (placed.stream().map(Task::getSpecVersion).distinct().count() != 1) {
            return;
        }
        Map<String, Integer> counts = new HashMap<>();
        state.tasksOfService(service.getId()).stream()
                .filter(TaskPredicates::isLive)
                .forEach(task -> counts.merge(task.getNodeId(), 1, Integer::sum));
        for (Task task : placed) {
            for (Node node : state.nodes().values()) {
                if (counts.getOrDefault(node.getId(), 0) + 1 < counts.getOrDefault(task.getNodeId(), 0)
                        && PendingTaskCheck.canRun(state, node, task)
                        && !keepsArchitecture(change.before(), task, node)) {
                    throw verdict.violation(
                            RULE,
                            Invariants.describe(task) + " was placed although " + node.getId() + " has fewer replicas");
                }
            }
        }
    }
}
