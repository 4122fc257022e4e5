package io.skep.control.deployment.update;

import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** Finds the deployments that never worked, so that a rollback without a number looks past them. */
final class BrokenVersions {
    /** An owner who has kept a version for longer than this relies on the parts of it that work. */
    private static final Duration BLAMED_FOR = Duration.ofDays(1);

    private static final Duration CRASH_LOOP_PERIOD = Duration.ofMinutes(1);

    private BrokenVersions() {}

    /** Records in a new deployment that the one in effect has no good verdict, and does not work now either. */
    static void record(ClusterState state, Instant now, StackHistory history, StackUpdate.Builder update) {
        StackHealth health = new StackHealth(
                state, update.clone().setSince(ProtoTimes.timestamp(now)).build(), now, now, _ -> true);
        history.entry(history.beforeEdits(history.current()))
                .filter(current -> !StackHistory.isRollback(current) && isBroken(state, now, health, current))
                .ifPresent(current -> update.setBrokenPredecessor(current.getNumber()));
    }

    private static boolean isBroken(ClusterState state, Instant now, StackHealth health, StackUpdate update) {
        if (update.getUnjudgedCount() == 0
                && ProtoTimes.instant(update.getSince()).plus(BLAMED_FOR).isBefore(now)) {
            return false;
        } else if (update.getPhase() == Phase.FAILED) {
            Service failed = state.services().byName(update.getFailedService());
            return failed != null && (failed.getStopped() || !health.isHealthy(failed));
        }
        return (update.getPhase() == Phase.SUPERSEDED ? update.getAppliedList() : update.getUnjudgedList())
                .stream()
                        .map(state.services()::byName)
                        .filter(Objects::nonNull)
                        // One exit may belong to a migration.
                        .anyMatch(service -> recentFailures(state, now, service)
                                > (health.isUp(service) && !service.getStopped() ? 1 : 0));
    }

    /** Returns whether a service's tasks crash or cannot start. One that is only starting does not count. */
    static boolean isFailing(ClusterState state, Instant now, Service service) {
        List<Task> tasks = state.tasksOfService(service.getId()).stream()
                .filter(task -> !TaskFreshness.isDirty(state, service, task))
                .toList();
        return tasks.stream()
                        .anyMatch(task ->
                                TaskStates.isServing(task) || task.getStatus().getState() == TaskState.COMPLETE)
                ? recentFailures(state, now, service) > 1
                : tasks.stream()
                        .anyMatch(task -> TaskStates.terminatedOnItsOwn(task)
                                || !task.getStatus().getErr().isEmpty());
    }

    private static long recentFailures(ClusterState state, Instant now, Service service) {
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> TaskStates.terminatedOnItsOwn(task)
                        && task.getStatus().getState() != TaskState.COMPLETE
                        && TaskStates.statusTime(task).plus(CRASH_LOOP_PERIOD).isAfter(now)
                        && !TaskFreshness.isDirty(state, service, task))
                .count();
    }

    /** Returns the deployment whose specs a record holds, if that never worked and can be undone too. */
    static Optional<StackUpdate> before(StackHistory history, StackUpdate update) {
        return history.entry(update.getBrokenPredecessor())
                .filter(broken -> broken.getPreviousCount() > 0
                        && broken.getNumber() == history.beforeEdits(history.replacedBy(update)));
    }

    /** Returns the record with the last specs before a deployment that worked. */
    static StackUpdate skip(StackHistory history, StackUpdate update) {
        return before(history, update).map(broken -> skip(history, broken)).orElse(update);
    }
}
