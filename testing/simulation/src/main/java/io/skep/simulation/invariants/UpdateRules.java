package io.skep.simulation.invariants;

import com.google.protobuf.Timestamp;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import io.skep.wire.UpdateConfig.FailureAction;
import io.skep.wire.UpdateStatus.UpdateState;
import io.skep.wire.Version;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Checks rolling updates: parallelism, delay, failure action and monitoring period. */
final class UpdateRules {
    private static final String RULE = "update policy";
    private static final Duration MONITOR_DEFAULT = Duration.ofSeconds(5);

    /** Exceeds the size of any simulated cluster. */
    private static final int NODES_MAX = 16;

    /** A task that an update created to replace a live one. */
    private static final class Attempt {
        final long term;

        @Nullable
        Instant runsSince;

        boolean failed;

        Attempt(long term) {
            this.term = term;
        }
    }

    private record Progress(Version version, Timestamp startedAt, Map<String, Attempt> attempts) {
        boolean isOf(Service service) {
            return version.equals(service.getSpecVersion())
                    && startedAt.equals(service.getUpdateStatus().getStartedAt());
        }
    }

    private final ViolationRecorder verdict;
    private final Map<String, Progress> byService = new HashMap<>();

    UpdateRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    void check(CommittedChange change, Service service, List<CommittedChange.OfTask> tasks) {
        if (TaskPredicates.isJob(service)) {
            return;
        }
        Service earlier = change.earlier(service);
        Progress progress = byService.get(service.getId());
        if (progress == null || !progress.isOf(service)) {
            progress = new Progress(
                    service.getSpecVersion(), service.getUpdateStatus().getStartedAt(), new LinkedHashMap<>());
            byService.put(service.getId(), progress);
        }
        boolean begins = false;
        for (CommittedChange.OfTask each : tasks) {
            Attempt attempt = progress.attempts().get(each.id());
            if (attempt != null) {
                note(change, service, attempt, each);
            } else if (each.before() == null && replacesLiveTask(change, service, each.task())) {
                require(
                        !TaskPredicates.isPaused(service) || !TaskPredicates.isPaused(earlier),
                        service,
                        "continues while it is paused");
                progress.attempts().put(each.id(), new Attempt(change.term()));
                begins = true;
            }
        }
        if (service.getSpec().hasReplicated() && !service.hasUpdateStatus()) {
            require(
                    change.after().tasksOfService(service.getId()).stream()
                            .filter(TaskPredicates::isLive)
                            .allMatch(task -> task.getSpec()
                                    .getContainer()
                                    .equals(service.getSpec().getTask().getContainer())),
                    service,
                    "does not start");
        }
        if (begins && TaskPredicates.isUpdating(service)) {
            checkPace(change, service, progress);
        }
        if (TaskPredicates.isUpdating(earlier) && !TaskPredicates.isPaused(service)) {
            checkFailures(change, service, progress);
        }
        if ((change.rolledBack(service) || (TaskPredicates.isPaused(service) && !TaskPredicates.isPaused(earlier)))
                && !RotationRules.rotates(change, service)) {
            checkGivingUp(change, earlier, service);
        }
    }

    private void require(boolean holds, Service service, String otherwise) {
        if (!holds) {
            throw verdict.violation(RULE, "the update of " + TaskPredicates.name(service) + " " + otherwise);
        }
    }

    private static UpdateConfig config(Service service) {
        return switch (service.getUpdateStatus().getState()) {
            case ROLLBACK_STARTED, ROLLBACK_PAUSED, ROLLBACK_COMPLETED ->
                service.getSpec().getRollback();
            default -> service.getSpec().getUpdate();
        };
    }

    private static Duration monitor(Service service) {
        Duration asked = TaskPredicates.duration(config(service).getMonitor());
        return asked.isZero() ? MONITOR_DEFAULT : asked;
    }

    /** Distinguishes an update from a restart, which follows when a task terminates or loses its node or volume. */
    private static boolean replacesLiveTask(CommittedChange change, Service service, Task made) {
        if (!TaskPredicates.isLive(made) || !made.getSpecVersion().equals(service.getSpecVersion())) {
            return false;
        }
        List<Task> wanted = TaskPredicates.inSlot(change.before(), service, made).stream()
                .filter(TaskPredicates::isWanted)
                .toList();
        return !wanted.isEmpty()
                && wanted.stream().allMatch(task -> {
                    Task now = change.after().tasks().get(task.getId());
                    return now != null
                            && !TaskPredicates.isTerminal(now)
                            && now.getDesiredState() != TaskState.REMOVE
                            && !change.lostNode(now)
                            && !now.hasHandover()
                            && !VolumePredicates.evict(change, now);
                });
    }

    private static void note(CommittedChange change, Service service, Attempt attempt, CommittedChange.OfTask each) {
        Task now = each.task();
        if (attempt.runsSince == null && TaskPredicates.is(now, TaskState.RUNNING) && TaskPredicates.isWanted(now)) {
            attempt.runsSince = change.at();
        }
        attempt.failed |= TaskPredicates.isLive(each.before())
                && TaskPredicates.endedByItself(now)
                && !now.getStatus().getMessage().equals(TaskPredicates.ENFORCED)
                && (attempt.runsSince == null || change.at().isBefore(attempt.runsSince.plus(monitor(service))));
    }

    private void checkPace(CommittedChange change, Service service, Progress progress) {
        long parallelism = config(service).getParallelism();
        Duration delay = TaskPredicates.duration(config(service).getDelay());
        int busy = 0;
        for (Map.Entry<String, Attempt> each : progress.attempts().entrySet()) {
            Task task = change.after().tasks().get(each.getKey());
            Instant runsSince = each.getValue().runsSince;
            // A new leader finds the slots of a global service by their nodes, which may be paused.
            boolean known = each.getValue().term == change.term() || !TaskPredicates.isGlobal(service);
            if (known
                    && TaskPredicates.isLive(task)
                    && (runsSince == null || change.at().isBefore(runsSince.plus(delay)))) {
                busy++;
            }
        }
        require(
                parallelism == 0 || busy <= parallelism,
                service,
                "has " + busy + " slots in progress or in their delay, and a parallelism of " + parallelism);
    }

    /** A new leader may have lost failures and times, so only those of its own term count. */
    private void checkFailures(CommittedChange change, Service service, Progress progress) {
        UpdateConfig config = config(service);
        if (config.getFailureAction() == FailureAction.CONTINUE) {
            return;
        }
        List<Attempt> attempts = progress.attempts().values().stream()
                .filter(each -> each.term == change.term())
                .toList();
        long failures = attempts.stream().filter(each -> each.failed).count();
        long slots = TaskPredicates.isGlobal(service)
                ? NODES_MAX
                : service.getSpec().getReplicated().getReplicas();
        require(
                failures == 0 || (float) failures / slots <= config.getMaxFailureRatio(),
                service,
                "continues after " + failures + " failures");
        if (!TaskPredicates.isUpdating(service)) {
            for (Attempt each : attempts) {
                require(
                        each.runsSince == null || !change.at().isBefore(each.runsSince.plus(monitor(service))),
                        service,
                        "is complete before its monitoring period is over");
            }
        }
    }

    private void checkGivingUp(CommittedChange change, Service earlier, Service service) {
        require(
                change.after().tasksOfService(service.getId()).stream().anyMatch(TaskPredicates::endedByItself)
                        || change.tasks().getOrDefault(service.getId(), List.of()).stream()
                                .anyMatch(each -> each.after() == null),
                service,
                "is aborted although no task failed");
        if (change.rolledBack(service)) {
            // Unless a command changed it in the same step.
            if (!service.getSpecVersion().equals(earlier.getSpecVersion())) {
                require(
                        earlier.getSpec().getUpdate().getFailureAction() == FailureAction.ROLLBACK,
                        service,
                        "is rolled back although its failure action is not rollback");
                require(
                        service.getSpec().equals(earlier.getPreviousSpec()),
                        service,
                        "is rolled back to the wrong spec");
            }
            return;
        }
        FailureAction action = config(service).getFailureAction();
        boolean cannotRollBack = service.getUpdateStatus().getState() == UpdateState.ROLLBACK_PAUSED
                || !service.hasPreviousSpec()
                || service.getUpdateStatus().getMessage().contains("cannot be rolled back");
        require(
                action == FailureAction.PAUSE || (action == FailureAction.ROLLBACK && cannotRollBack),
                service,
                "is paused although its failure action is " + action);
    }
}
