package io.skep.control.model;

import io.skep.store.ClusterState;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Marks the tasks whose first start a node must not cut short, because they may be migrating data: those that were
 * created during a deployment, or after one that left its version unproven. Not thread-safe.
 */
public final class JudgedTasks {
    private final ClusterState state;
    private final Map<String, List<StackUpdate>> histories = new HashMap<>();

    public JudgedTasks(ClusterState state) {
        this.state = state;
    }

    /** Returns the task as its node must receive it. */
    public Task applyTo(Task task) {
        return ComposeBehaviour.appliesTo(task) && isJudged(task)
                ? task.toBuilder().setJudged(true).build()
                : task;
    }

    private boolean isJudged(Task task) {
        Instant created = TaskStates.createdAt(task);
        return histories
                .computeIfAbsent(
                        StackUpdates.stackOf(task.getServiceAnnotations()), stack -> StackUpdates.history(state, stack))
                .reversed()
                .stream()
                .filter(update -> !StackUpdates.isDirect(update)
                        && !ProtoTimes.instant(update.getMeta().getCreatedAt()).isAfter(created))
                .limit(1)
                .anyMatch(update -> !update.hasFinishedAt()
                        || !ProtoTimes.instant(update.getFinishedAt()).isBefore(created)
                        || update.getUnjudgedCount() > 0
                        || update.getPhase() == StackUpdate.Phase.FAILED
                        || update.getPhase() == StackUpdate.Phase.SUPERSEDED);
    }
}
