package io.skep.control.deployment.update;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.Constraints;
import io.skep.control.model.ExpectedPorts;
import io.skep.control.model.HealthChecks;
import io.skep.control.model.HostOptionSupport;
import io.skep.control.model.PlatformMatcher;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.service.job.RunProgress;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.control.service.orchestrator.Updater;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.JobRun;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus.UpdateState;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What the tasks of one service show at one moment of a deployment. {@link StackHealth} adds the other services. */
final class ServiceVerdict {
    /** For a service that only restarts with its stack, which is unavailable meanwhile. */
    private static final Duration UNCHANGED_MONITOR = Duration.ofSeconds(1);

    /** A task that opens its ports late has to outlast that too. */
    private static final Duration LISTENING_MIN = Duration.ofSeconds(3);

    /** How long a server may take to start if nothing shows when it is ready. */
    private static final Duration UNOBSERVED_START = Duration.ofMinutes(1);

    private final ClusterState state;
    private final StackUpdate update;
    private final Service service;
    private final Instant now;
    private final Predicate<Task> isStatusCurrent;
    private final ExpectedPorts ports;
    private final List<Task> newest;
    private final List<Task> crashes;
    private final boolean good;

    ServiceVerdict(
            ClusterState state, StackUpdate update, Service service, Instant now, Predicate<Task> isStatusCurrent) {
        this.state = state;
        this.update = update;
        this.service = service;
        this.now = now;
        this.isStatusCurrent = isStatusCurrent;
        this.ports = new ExpectedPorts(state, update, service, now);
        this.newest = service.getStopped() ? List.of() : findNewest();
        this.crashes = findCrashes();
        // While a service is updating, its own failure action could still roll it back without its data.
        this.good = isUp()
                && !hasFailedUpdate()
                && !isUpdating()
                && (TaskStates.isJob(service) || newest.stream().allMatch(this::isVerified));
    }

    Service service() {
        return service;
    }

    int slots() {
        return newest.size();
    }

    boolean isGood() {
        return good;
    }

    /** Returns whether each task runs or has completed, however briefly. */
    boolean isUp() {
        if (service.getStopped()) {
            return true;
        }
        if (TaskStates.isJob(service)) {
            return service.hasSchedule()
                    || RunProgress.of(state, service).state() == JobRun.State.SUCCEEDED
                    || (TaskStates.isGlobal(service)
                            && newest.isEmpty()
                            && state.nodes().values().stream().noneMatch(this::isEligible));
        }
        return newest.size() >= service.getSpec().getReplicated().getReplicas()
                && newest.stream().allMatch(task -> TaskStates.isServing(task) || hasCompleted(task));
    }

    private boolean isUpdating() {
        return service.getUpdateStatus().getState() == UpdateState.UPDATING;
    }

    private boolean isVerified(Task task) {
        return !isOutdated(task)
                && (hasCompleted(task) || (isStatusCurrent.test(task) && ports.areOpen(task) && hasLasted(task)));
    }

    private boolean isOutdated(Task task) {
        return TaskFreshness.isDirty(state, service, task);
    }

    /** A task with a health check runs only once that has passed. Any other has to stay up for a while. */
    private boolean hasLasted(Task task) {
        Instant running = TaskStates.statusTime(task);
        if (running.isBefore(ProtoTimes.instant(update.getMeta().getCreatedAt()))) {
            return true;
        }
        boolean onTrial = StackUpdates.isOnTrial(update, service);
        if (HealthChecks.isDeclared(task.getSpec())) {
            Duration monitor = ProtoTimes.duration(service.getSpec().getUpdate().getMonitor());
            return !onTrial || !running.plus(monitor).isAfter(now);
        } else if (!onTrial && update.getProtectsData() && crashes.isEmpty()) {
            return !running.plus(UNCHANGED_MONITOR).isAfter(now);
        }
        Duration monitor = Updater.monitorPeriod(service.getSpec().getUpdate());
        Duration listening = Collections.min(List.of(monitor, LISTENING_MIN));
        return !running.plus(monitor).isAfter(now)
                && (ports.isEmpty()
                        || !ExpectedPorts.openedAt(task).plus(listening).isAfter(now));
    }

    /** Returns when the last of its tasks came up. */
    Instant readyAt() {
        return newest.stream()
                .map(task -> TaskStates.isServing(task) ? ExpectedPorts.openedAt(task) : TaskStates.statusTime(task))
                .max(Comparator.naturalOrder())
                .orElse(Instant.MIN);
    }

    /** Returns until when it may be starting unnoticed: it has no health check, and at most a Unix or UDP socket. */
    Instant unobservedUntil() {
        return newest.stream()
                .filter(task -> good
                        && !TaskStates.isJob(service)
                        && TaskStates.isServing(task)
                        && !HealthChecks.isDeclared(task.getSpec())
                        && ports.listensNowhere(task)
                        && !TaskStates.statusTime(task).isBefore(ProtoTimes.instant(update.getSince())))
                .map(task -> TaskStates.statusTime(task)
                        .plus(UNOBSERVED_START)
                        .plus(HealthChecks.startPeriod(task.getSpec())))
                .max(Comparator.naturalOrder())
                .orElse(Instant.MIN);
    }

    /** Returns a task of the present version that has started, but has neither become healthy nor completed. */
    Optional<Task> unfinished() {
        return newest.stream()
                .filter(task -> TaskStates.isDesired(task)
                        && !isOutdated(task)
                        && (task.getStatus().getState() == TaskState.STARTING
                                || (TaskStates.isJob(service)
                                        && task.getStatus().getState() == TaskState.RUNNING)))
                .findFirst();
    }

    /** Returns whether it is on its way up: nothing has failed, and a node is at work on it. */
    boolean isStarting() {
        if (good
                || !crashes.isEmpty()
                || hasFailedUpdate()
                || withoutHealthCheck().isPresent()) {
            return false;
        }
        boolean betweenBatches = isUpdating() && isUp() && withoutPorts().isEmpty();
        return betweenBatches || isStopping() || newest.stream().anyMatch(this::isUnderWay);
    }

    private boolean isUnderWay(Task task) {
        return !TaskStates.isStopped(state, task)
                && (TaskStates.isJob(service)
                        || !TaskStates.isServing(task)
                        || (ports.areOpen(task) ? !hasLasted(task) : ports.isWithinStart(task)));
    }

    private boolean isStopping() {
        return state.tasksOfService(service.getId()).stream()
                .anyMatch(task -> !TaskStates.isDesired(task) && !TaskStates.isStopped(state, task));
    }

    /** Returns whether the service's own update has ended without the new version. */
    boolean hasFailedUpdate() {
        boolean onTrial = StackUpdates.isOnTrial(update, service);
        return switch (service.getUpdateStatus().getState()) {
            case PAUSED, ROLLBACK_PAUSED -> onTrial || newest.stream().anyMatch(this::isOutdated);
            case ROLLBACK_STARTED, ROLLBACK_COMPLETED -> onTrial;
            default -> false;
        };
    }

    /** Returns whether a task has failed, and its restart policy does not replace it. */
    boolean hasGivenUp() {
        return TaskStates.isJob(service)
                ? RunProgress.of(state, service).state() == JobRun.State.FAILED
                : Stream.concat(newest.stream(), crashes.stream().filter(this::leavesOldTask))
                        .anyMatch(task -> !TaskStates.isDesired(task)
                                && TaskStates.terminatedOnItsOwn(task)
                                && !hasCompleted(task)
                                && !isOutdated(task));
    }

    /** With start-first, the old task keeps a slot whose new one is not restarted. */
    private boolean leavesOldTask(Task crashed) {
        return newest.stream().anyMatch(task -> slot(task).equals(slot(crashed)) && isOutdated(task));
    }

    /** Returns the task that failed last in this phase, or else one that failed earlier and still has its slot. */
    Optional<Task> lastFailure() {
        return crashes.isEmpty()
                ? newest.stream().filter(this::hasCrashed).findFirst()
                : Optional.of(crashes.getLast());
    }

    /** Returns the highest number of failures in one slot from a time on. */
    long crashesSince(Instant since) {
        return crashes.stream()
                .filter(task -> !TaskStates.statusTime(task).isBefore(since))
                .collect(Collectors.groupingBy(this::slot, TreeMap::new, Collectors.counting()))
                .values()
                .stream()
                .max(Comparator.naturalOrder())
                .orElse(0L);
    }

    /** Returns a task of the present version that runs, but does not listen as expected. */
    Optional<Task> withoutPorts() {
        return newest.stream()
                .filter(task -> TaskStates.isServing(task) && !isOutdated(task) && !ports.areOpen(task))
                .findFirst();
    }

    /** Returns a task of the present version that lacks the program of its health check. */
    Optional<Task> withoutHealthCheck() {
        return newest.stream()
                .filter(task -> TaskWaits.waitsFor(task, WaitingReason.HEALTH_CHECK_MISSING) && !isOutdated(task))
                .findFirst();
    }

    /** Returns a warning if its tasks do without ports of the previous version. */
    Optional<String> portWarning() {
        return newest.stream()
                .filter(TaskStates::isServing)
                .map(ports::listClosed)
                .filter(closed -> !closed.isEmpty())
                .findFirst()
                .map(closed -> "WARNING: service " + DisplayFormat.serviceName(service) + " no longer listens on "
                        + closed + "; to require a port that is not published, list it in the label "
                        + SkepLabel.LISTEN_PORTS.key());
    }

    ExpectedPorts ports() {
        return ports;
    }

    /** Returns a task that says why it does not start. */
    Optional<Task> waiting() {
        return newest.stream()
                .filter(task -> !TaskStates.isTerminal(task)
                        && !task.getStatus().getErr().isEmpty())
                .min(Comparator.comparing(Task::getHeld));
    }

    /** Returns whether no node takes a task, and none of the service's other tasks is starting or stopping. */
    boolean isUnplaced(Task task) {
        return task.getStatus().getState() == TaskState.PENDING
                && !isStopping()
                && newest.stream().noneMatch(this::isUnderWay);
    }

    /** A new version of a server has not done its work by exiting with 0. */
    private boolean hasCompleted(Task task) {
        return ComposeBehaviour.hasFinished(service, task)
                && (ports.isEmpty() || !StackUpdates.isOnTrial(update, service));
    }

    /**
     * Returns the deciding task of each slot. A global service has no slot on a node that takes no tasks, and scaling
     * down leaves the tasks that had ended.
     */
    private List<Task> findNewest() {
        Map<String, Task> bySlot = new TreeMap<>();
        Comparator<Task> order = Comparator.comparing(this::isProvingBatch)
                .thenComparing(TaskStates::isDesired)
                .thenComparing(TaskStates::createdAt)
                .thenComparing(Task::getId);
        for (Task task :
                TaskStates.isJob(service) ? RunProgress.tasks(state, service) : state.tasksOfService(service.getId())) {
            if (task.getDesiredState() != TaskState.REMOVE) {
                bySlot.merge(slot(task), task, BinaryOperator.maxBy(order));
            }
        }
        return bySlot.values().stream()
                .filter(task -> !TaskStates.isGlobal(service) || isOnEligibleNode(task))
                .sorted(Comparator.comparing((Task task) -> !TaskStates.isDesired(task))
                        .thenComparing(task -> !hasCompleted(task)))
                .limit(
                        service.getSpec().hasReplicated()
                                ? service.getSpec().getReplicated().getReplicas()
                                : Long.MAX_VALUE)
                .toList();
    }

    /** The tasks of a worker may all end before the monitor period does, so a batch of this phase decides its slot. */
    private boolean isProvingBatch(Task task) {
        return ComposeBehaviour.hasFinishedBatch(service, task)
                && hasCompleted(task)
                && !isOutdated(task)
                && !TaskStates.statusTime(task).isBefore(ProtoTimes.instant(update.getSince()));
    }

    private boolean isOnEligibleNode(Task task) {
        Node node = state.nodes().get(task.getNodeId());
        return node != null && isEligible(node);
    }

    private boolean isEligible(Node node) {
        TaskSpec spec = service.getSpec().getTask();
        return !TaskStates.evictsTasks(node)
                && node.getSpec().getAvailability() == NodeSpec.Availability.ACTIVE
                && HostOptionSupport.fits(spec, node)
                && Constraints.match(Constraints.of(spec.getPlacement()), node)
                && PlatformMatcher.match(
                        spec.getPlacement().getPlatformsList(),
                        node.getDescription().getPlatform());
    }

    private String slot(Task task) {
        return TaskStates.isGlobal(service) ? task.getNodeId() : Long.toString(task.getSlot());
    }

    /** The other version may keep failing until it is replaced. After a rollback by the service, it is the cause. */
    private List<Task> findCrashes() {
        Instant since = ProtoTimes.instant(update.getSince());
        boolean failedUpdate = hasFailedUpdate();
        return state.tasksOfService(service.getId()).stream()
                .filter(task -> hasCrashed(task)
                        && !TaskStates.statusTime(task).isBefore(since)
                        && (failedUpdate || !isOutdated(task)))
                .sorted(Comparator.comparing(TaskStates::statusTime).thenComparing(Task::getId))
                .toList();
    }

    private boolean hasCrashed(Task task) {
        return TaskStates.terminatedOnItsOwn(task)
                && (task.getStatus().getState() != TaskState.COMPLETE
                        || !(TaskStates.isJob(service) || hasCompleted(task)));
    }
}
