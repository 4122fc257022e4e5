package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.Version;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks that the scheduler avoids a node on which a service version failed five times within five minutes, as long as
 * another node can take the task. A rebalance may try such a node, because the old task stays if the new one fails.
 */
final class FailingNodeRules {
    private static final int FAILURES_MAX = 5;
    private static final Duration WINDOW = Duration.ofMinutes(5);

    private record Key(String serviceId, Version version, String nodeId) {
        static Key of(Task task, String nodeId) {
            return new Key(task.getServiceId(), task.getSpecVersion(), nodeId);
        }
    }

    private record Failure(long term, Instant at) {}

    private final ViolationRecorder verdict;
    private final Map<Key, List<Failure>> failures = new HashMap<>();

    /** Counts the tasks that one entry both ended and removed. The scheduler may have seen them fail. */
    private final Map<Key, Integer> unseenEnds = new HashMap<>();

    FailingNodeRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    void check(CommittedChange change) {
        change.forEachService((service, tasks) -> {
            for (CommittedChange.OfTask each : tasks) {
                Task task = each.task();
                if ((TaskPredicates.is(task, TaskState.FAILED) || TaskPredicates.is(task, TaskState.REJECTED))
                        && (each.before() == null || !TaskPredicates.isTerminal(each.before()))) {
                    failures.computeIfAbsent(Key.of(task, task.getNodeId()), key -> new ArrayList<>())
                            .add(new Failure(change.term(), change.at()));
                } else if (each.after() == null
                        && task.getStatus().getStateValue() >= TaskState.ASSIGNED_VALUE
                        && !TaskPredicates.isTerminal(task)) {
                    unseenEnds.merge(Key.of(task, task.getNodeId()), 1, Integer::sum);
                }
            }
            if (TaskPredicates.isGlobal(service)
                    || change.before().nodes() != change.after().nodes()) {
                return;
            }
            for (CommittedChange.OfTask each : tasks) {
                // A rebalance withdraws a replacement that cannot be scheduled in the step that creates it.
                if ((each.before() == null
                                ? TaskPredicates.isLive(each.task())
                                : each.before().getNodeId().isEmpty())
                        && !each.task().getNodeId().isEmpty()
                        && TaskPredicates.inSlot(change.after(), service, each.task()).stream()
                                .noneMatch(HandoverRules::isRebalancing)) {
                    checkPlacement(change, each.asScheduled());
                }
            }
        });
    }

    private void checkPlacement(CommittedChange change, Task task) {
        // A new leader knows only the failures that the task history still holds.
        long known = failures(task, task.getNodeId()).stream()
                .filter(each ->
                        each.term() == change.term() && each.at().plus(WINDOW).isAfter(change.at()))
                .count();
        if (known < FAILURES_MAX) {
            return;
        }
        for (Node node : change.after().nodes().values()) {
            int unseen = unseenEnds.getOrDefault(Key.of(task, node.getId()), 0);
            if (failures(task, node.getId()).size() + unseen < FAILURES_MAX
                    && !VolumePredicates.preferItsNode(change.before(), task, node)
                    && PendingTaskCheck.canRun(change.before(), node, task)
                    && PendingTaskCheck.canRun(change.after(), node, task)) {
                throw verdict.violation(
                        "placement",
                        Invariants.describe(task) + " was placed where it failed " + known + " times, although "
                                + node.getId() + " can take it");
            }
        }
    }

    private List<Failure> failures(Task task, String nodeId) {
        return failures.getOrDefault(Key.of(task, nodeId), List.of());
    }
}
