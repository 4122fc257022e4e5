package io.skep.control.model;

import io.skep.store.ClusterState;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Marks the tasks whose first start a node must not cut short, because they may be migrating data: those that were
 * created during a deployment, or after one that left its version unproven. Also marks those that serve while they
 * start. Not thread-safe.
 */
public final class JudgedTasks {
    private final ClusterState state;
    private final Map<String, List<StackUpdate>> histories = new HashMap<>();

    public JudgedTasks(ClusterState state) {
        this.state = state;
    }

    /** Returns the task as its node must receive it. */
    public Task applyTo(Task task) {
        StackUpdate update = ComposeBehaviour.appliesTo(task) ? lastDeploymentBefore(task) : null;
        return update == null
                ? task
                : task.toBuilder()
                        .setJudged(isJudged(task, update))
                        .setServesEarly(servesEarly(task))
                        .build();
    }

    /** As with Compose, clients need not wait for the first health check of a task that no other could stand in for. */
    private boolean servesEarly(Task task) {
        return DeploymentPolicies.ofStack(history(task)).getServesEarly()
                && !task.hasOneOff()
                && state.tasksOfService(task.getServiceId()).stream()
                        .filter(TaskStates::isDesired)
                        .allMatch(other -> other.getId().equals(task.getId()));
    }

    private List<StackUpdate> history(Task task) {
        return histories.computeIfAbsent(
                StackUpdates.stackOf(task.getServiceAnnotations()), stack -> StackUpdates.history(state, stack));
    }

    private @Nullable StackUpdate lastDeploymentBefore(Task task) {
        Instant created = TaskStates.createdAt(task);
        return history(task).reversed().stream()
                .filter(update -> !StackUpdates.isDirect(update)
                        && !ProtoTimes.instant(update.getMeta().getCreatedAt()).isAfter(created))
                .findFirst()
                .orElse(null);
    }

    private static boolean isJudged(Task task, StackUpdate update) {
        return !update.hasFinishedAt()
                || !ProtoTimes.instant(update.getFinishedAt()).isBefore(TaskStates.createdAt(task))
                || update.getUnjudgedCount() > 0
                || update.getPhase() == StackUpdate.Phase.FAILED
                || update.getPhase() == StackUpdate.Phase.SUPERSEDED;
    }
}
