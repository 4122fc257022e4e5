package io.skep.control.deployment.update;

import io.skep.apitypes.stack.DeploymentProgress.ProblemCode;
import io.skep.common.label.SkepLabel;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.HealthChecks;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.dependency.DependencyCheck;
import io.skep.control.service.dependency.DependencyStartup;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The verdict on a deployment: whether the services of a stack are good, or never will be.
 *
 * <p>A service is good when its job has completed, or when all its tasks have passed their health checks and listen on
 * the {@linkplain io.skep.control.model.ExpectedPorts expected ports}. A missing port never ends the wait early,
 * because the task may be migrating its data.
 */
final class StackHealth {
    private static final int ERROR_LENGTH_MAX = 500;
    private static final Duration UNSCHEDULABLE_MAX = Duration.ofSeconds(30);

    /** Giving up costs a restore. */
    private static final Duration UNSCHEDULABLE_WITH_COPY_MAX = Duration.ofMinutes(1);

    private static final Duration PORTS_NAMED_AFTER = Duration.ofSeconds(10);
    private static final Duration EXTENSION_MAX = Duration.ofHours(24);

    /**
     * Why a service is not good.
     *
     * @param fatal whether waiting is pointless
     * @param taskId the task whose log may show the cause, or empty
     */
    record Problem(ProblemCode code, boolean fatal, String service, String text, String taskId) {}

    private final ClusterState state;
    private final StackUpdate update;
    private final Instant now;
    private final Instant electedAt;
    private final Predicate<Task> isStatusCurrent;
    private final Map<String, ServiceVerdict> verdicts = new HashMap<>();

    /** @param electedAt a new leader waits again for nodes to take a task */
    StackHealth(
            ClusterState state, StackUpdate update, Instant now, Instant electedAt, Predicate<Task> isStatusCurrent) {
        this.state = state;
        this.update = update;
        this.now = now;
        this.electedAt = electedAt;
        this.isStatusCurrent = isStatusCurrent;
    }

    private ServiceVerdict verdict(Service service) {
        return verdicts.computeIfAbsent(
                service.getId(), _ -> new ServiceVerdict(state, update, service, now, isStatusCurrent));
    }

    /** Returns whether each task runs or has completed, however briefly. */
    boolean isUp(Service service) {
        return verdict(service).isUp();
    }

    boolean isHealthy(Service service) {
        return verdict(service).isGood();
    }

    /** Returns the ports that are still closed although a service's task has run for a while, or an empty string. */
    String awaitedPorts(Service service) {
        ServiceVerdict verdict = verdict(service);
        return verdict.withoutPorts()
                .filter(task ->
                        TaskStates.statusTime(task).plus(PORTS_NAMED_AFTER).isBefore(now))
                .map(verdict.ports()::listMissing)
                .orElse("");
    }

    /** Names the first service with such ports, completing "waiting for", or returns an empty string. */
    String awaitedPorts(List<Service> services) {
        return services.stream()
                .filter(service -> !awaitedPorts(service).isEmpty())
                .map(service ->
                        "service " + DisplayFormat.serviceName(service) + " to listen on " + awaitedPorts(service))
                .findFirst()
                .orElse("");
    }

    /** Returns a warning for each service that the deployment has changed, and that has closed a port. */
    List<String> portWarnings(List<Service> services) {
        return services.stream()
                .filter(service -> StackUpdates.isOnTrial(update, service))
                .flatMap(service -> verdict(service).portWarning().stream())
                .toList();
    }

    /** Returns the most telling problem of these services, or null if all are good. */
    @Nullable
    Problem problem(List<Service> services) {
        record Ranked(Problem problem, boolean effect) {}
        List<ServiceVerdict> all = services.stream().map(this::verdict).toList();
        return all.stream()
                .filter(verdict -> !verdict.isGood())
                .map(verdict -> new Ranked(
                        problem(verdict, all),
                        DependencyStartup.direct(state, verdict.service()).stream()
                                .anyMatch(needed -> !isHealthy(needed))))
                .min(Comparator.comparing((Ranked each) -> !each.problem().fatal())
                        .thenComparing(Ranked::effect)
                        .thenComparing(each -> each.problem().taskId().isEmpty()))
                .map(Ranked::problem)
                .orElse(null);
    }

    private Problem problem(ServiceVerdict verdict, List<ServiceVerdict> all) {
        Service service = verdict.service();
        String name = DisplayFormat.serviceName(service);
        Optional<Task> failure = verdict.lastFailure();
        Optional<Task> waiting = verdict.waiting();
        Optional<Task> withoutPorts = verdict.withoutPorts();
        Optional<Task> unchecked = verdict.withoutHealthCheck();
        boolean ended = verdict.hasFailedUpdate() || verdict.hasGivenUp() || unchecked.isPresent();
        boolean failed = ended || (failure.isPresent() && keepsFailing(verdict, failure.get(), all));
        // Without a copy, turning back could cut off another service in the middle of its migration.
        boolean fatal = failed
                && (update.getProtectsData()
                        || update.getPhase() != Phase.STARTING
                        || !othersReadyAt(service, all).equals(Instant.MAX));
        if (unchecked.isPresent()) {
            return new Problem(
                    ProblemCode.NOT_READY,
                    fatal,
                    name,
                    "did not start: " + error(unchecked.get())
                            + "; use a program that the image has, or allow more retries if the container installs it",
                    unchecked.get().getId());
        } else if (withoutPorts.isPresent() && !failed) {
            return new Problem(
                    ProblemCode.NOT_LISTENING,
                    false,
                    name,
                    verdict.ports().describe(withoutPorts.get()) + "; if that is intended, list its ports in the label "
                            + SkepLabel.LISTEN_PORTS.key(),
                    withoutPorts.get().getId());
        }
        boolean stuck = !failed && waiting.isPresent() && isStuck(verdict, waiting.get(), all);
        if (failure.isPresent() && !stuck) {
            return new Problem(
                    ProblemCode.TASK_FAILED,
                    fatal,
                    name,
                    "failed: " + cause(service, failure.get()) + updateOutcome(verdict),
                    failure.get().getId());
        } else if (waiting.isPresent()) {
            return new Problem(
                    ProblemCode.NOT_STARTED, fatal || stuck, name, "did not start: " + error(waiting.get()), "");
        }
        String text = TaskStates.isJob(service) ? "did not complete" : "did not become healthy";
        return new Problem(ProblemCode.NOT_READY, fatal, name, text + updateOutcome(verdict), "");
    }

    private boolean keepsFailing(ServiceVerdict verdict, Task last, List<ServiceVerdict> all) {
        Instant ready = DependencyStartup.readyAt(state, update, verdict.service(), now);
        if (ComposeBehaviour.hasExitedWithoutPolicy(last)
                && !ComposeBehaviour.appliesTo(last)
                && verdict.crashesSince(ready) > 0) {
            return true;
        }
        return verdict.crashesSince(ready) >= StackUpdates.CRASHES_MAX
                && verdict.crashesSince(othersReadyAt(verdict.service(), all)) >= StackUpdates.CRASHES_MAX
                && (last.getStatus().getState() == TaskState.REJECTED
                        || all.stream().noneMatch(other -> mayHaveAwaited(verdict.service(), last, other)));
    }

    /** Returns whether a task may have exited because a database that Skep cannot observe was still starting. */
    private boolean mayHaveAwaited(Service service, Task exited, ServiceVerdict other) {
        Service server = other.service();
        return TaskStates.statusTime(exited).isBefore(other.unobservedUntil())
                && !DependencyStartup.needed(state, server).contains(service)
                && (DependencyStartup.needed(state, service).contains(server)
                        || DataExposure.sharesMount(service, server)
                        || MountData.of(state, server).stream().anyMatch(MountData::isWritableData));
    }

    /** Returns the ID of the task whose log may explain a problem at the end of a deployment, or an empty string. */
    String blamedTask(Problem problem) {
        Service service = state.services().byName(problem.service());
        return service == null || !problem.taskId().isEmpty()
                ? problem.taskId()
                : verdict(service).unfinished().map(Task::getId).orElse("");
    }

    /**
     * Returns when the last of the other services came up, or {@link Instant#MAX} while one is starting. Many files do
     * not declare their dependencies, so a service may need any that does not need it.
     */
    private Instant othersReadyAt(Service service, List<ServiceVerdict> all) {
        return all.stream()
                .filter(other -> !other.service().getId().equals(service.getId())
                        && (other.isGood() || other.isStarting())
                        && DependencyStartup.needed(state, other.service()).stream()
                                .noneMatch(needed -> needed.getId().equals(service.getId())))
                .map(other -> other.isGood() ? other.readyAt() : Instant.MAX)
                .max(Comparator.naturalOrder())
                .orElse(Instant.MIN);
    }

    /** Returns whether a task has waited for a while, and nothing is under way that would let it start. */
    private boolean isStuck(ServiceVerdict verdict, Task task, List<ServiceVerdict> all) {
        Instant limit = now.minus(update.getProtectsData() ? UNSCHEDULABLE_WITH_COPY_MAX : UNSCHEDULABLE_MAX);
        return verdict.isUnplaced(task)
                && Stream.of(TaskStates.statusTime(task), ProtoTimes.instant(update.getSince()), electedAt)
                        .allMatch(limit::isAfter)
                && !(task.getHeld() ? awaitsDependency(verdict.service(), all) : awaitsData(verdict.service()))
                && limit.isAfter(othersReadyAt(verdict.service(), all));
    }

    /** A dependency that this deployment judges has its own problem, and one that it has yet to change may follow. */
    private boolean awaitsDependency(Service service, List<ServiceVerdict> all) {
        DependencyCheck.Obstacle obstacle = new DependencyCheck(state, isStatusCurrent).obstacle(service);
        if (obstacle == null || !obstacle.required()) {
            return true;
        }
        String name = obstacle.dependency().service();
        Service needed = state.services().byName(name);
        if (update.getServicesList().contains(name) && !update.getAppliedList().contains(name)) {
            return true;
        }
        return needed != null
                && !isHealthy(needed)
                && (all.contains(verdict(needed)) || verdict(needed).isStarting());
    }

    /** A move that waits for a node counts too, but nothing on a volume that this update has reserved. */
    private boolean awaitsData(Service service) {
        Activities activities = new Activities(state);
        return NamedMount.ofAllSlots(state, service).stream()
                .filter(mount -> !update.getVolumesList().contains(mount.name()))
                .flatMap(mount -> activities.on(mount.name()).stream())
                .anyMatch(activity -> activity.kind() != ActivityKind.RUN
                        && (!activity.waiting() || activity.kind() == ActivityKind.MOVE));
    }

    private static String cause(Service service, Task task) {
        if (ComposeBehaviour.hasFinished(service, task)) {
            return "it exited with 0 instead of listening; if that is intended, add the label "
                    + SkepLabel.LISTEN_PORTS.key() + "=none";
        } else if (ComposeBehaviour.hasExitedWithoutPolicy(task)) {
            return "it exited with 0, and is restarted for ever because it has no restart policy; add restart: \"no\""
                    + " if it should run once, or restart: always";
        }
        return task.getStatus().getState() == TaskState.COMPLETE
                ? "it exited with 0, and its restart policy restarts it"
                : error(task);
    }

    private static String updateOutcome(ServiceVerdict verdict) {
        if (!verdict.hasFailedUpdate()) {
            return "";
        }
        return switch (verdict.service().getUpdateStatus().getState()) {
            case PAUSED -> "; update paused";
            case ROLLBACK_PAUSED -> "; rollback paused";
            default -> "; its update was rolled back";
        };
    }

    private static String error(Task task) {
        String error = task.getStatus().getErr();
        return error.length() > ERROR_LENGTH_MAX ? error.substring(0, ERROR_LENGTH_MAX) + "..." : error;
    }

    /** Returns the deployment's timeout, extended by the longest chain of start periods among the stack's services. */
    Duration timeout(List<Service> services) {
        Map<String, Duration> chains = new HashMap<>();
        Duration longest = services.stream()
                .map(service -> startTime(service, chains))
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO);
        return ProtoTimes.duration(update.getRequest().getTimeout())
                .plus(Collections.min(List.of(longest, EXTENSION_MAX)));
    }

    /** A service starts after its dependencies, and a rolling update starts one batch of its tasks after another. */
    private Duration startTime(Service service, Map<String, Duration> chains) {
        // The placeholder ends a cycle, which a rollback can close.
        Duration known = chains.putIfAbsent(service.getId(), Duration.ZERO);
        if (known != null || !StackUpdates.stackOf(service).equals(update.getStack())) {
            return known == null ? Duration.ZERO : known;
        }
        boolean starts = update.getProtectsData()
                || update.getServicesList().contains(DisplayFormat.serviceName(service))
                || !isHealthy(service);
        Duration time = HealthChecks.startPeriod(service.getSpec().getTask())
                .multipliedBy(starts && !service.hasSchedule() ? batches(service) : 0)
                .plus(DependencyStartup.direct(state, service).stream()
                        .map(needed -> startTime(needed, chains))
                        .max(Comparator.naturalOrder())
                        .orElse(Duration.ZERO));
        chains.put(service.getId(), time);
        return time;
    }

    private long batches(Service service) {
        UpdateConfig config = service.getSpec().getUpdate();
        long parallelism = service.getSpec().hasUpdate() ? config.getParallelism() : 1;
        return update.getProtectsData() || !service.hasUpdateStatus() || parallelism <= 0
                ? 1
                : Math.max(1, Math.ceilDiv(verdict(service).slots(), parallelism));
    }
}
