package io.skep.agent.task;

import com.google.protobuf.Timestamp;
import io.skep.agent.exec.RuntimeOutage;
import io.skep.agent.exec.TaskController;
import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.TaskOperation;
import io.skep.apitypes.finding.TaskEnd;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.apitypes.json.JsonEnums;
import io.skep.wire.Task;
import io.skep.wire.TaskReasonCode;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The state machine of one task on this node.
 *
 * <pre>
 * ASSIGNED → ACCEPTED → PREPARING ─prepare→ READY → STARTING ─start→ RUNNING ─await→ COMPLETE
 *                           │                           │               │
 *                           └ REJECTED                  └─── FAILED ────┘
 * any of them, once the desired state is SHUTDOWN or higher: ─shutdown (terminate)→ SHUTDOWN
 * STARTING or RUNNING, when the host shuts down: → SHUTDOWN
 * any of them without a process, while the runtime does not work: → SHUTDOWN, or FAILED from RUNNING
 * </pre>
 *
 * <p>A task leaves ASSIGNED, ACCEPTED and READY only when its desired state is higher, and leaves PREPARING, STARTING
 * and RUNNING when their operation completes. The state never decreases, and a terminal state is followed only by
 * removal.
 *
 * <p>At most one operation runs at a time, and none starts during a retry delay. A request to stop cancels any
 * operation that is not itself stopping the task; a cancelled operation that does not complete is abandoned after 30 s.
 * A task that still runs 30 s after its grace period is killed.
 *
 * <p>Temporary failures are retried every second, as in Docker. Removal is retried with backoff after any failure. A
 * task waits for a missing secret or config: for 30 s if a manager assigned it, because managers send dependencies
 * first, and indefinitely if it was resumed from disk and has not been assigned again yet.
 */
final class ManagedTask {
    private static final Logger LOG = LoggerFactory.getLogger(ManagedTask.class);

    private static final Duration RETRY = Duration.ofSeconds(1);
    private static final Duration REMOVAL_RETRY_MAX = Duration.ofMinutes(1);
    private static final Duration CANCEL_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration CLEANUP_TIMEOUT = Duration.ofMinutes(2);
    private static final Duration DEPENDENCY_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration GRACE_DEFAULT = Duration.ofSeconds(10);
    private static final Duration GRACE_MARGIN = Duration.ofSeconds(30);

    private enum Step {
        PREPARE,
        START,
        AWAIT,
        SHUTDOWN,
        TERMINATE,
        REMOVE
    }

    /** The operation in progress. */
    private static final class ActiveOperation {
        private final Step step;
        private final TaskOperation operation;
        private boolean cancelled;

        ActiveOperation(Step step, TaskOperation operation) {
            this.step = step;
            this.operation = operation;
        }
    }

    private final TaskManager manager;
    private Task task;
    private TaskStatus status;
    private @Nullable StatusReporter reporter;
    private @Nullable TaskController controller;
    private @Nullable ActiveOperation active;

    /** The retry delay before the next operation, or the timeout of the active one. */
    private @Nullable Future<?> delay;

    /** The timer that kills a task which does not stop. */
    private @Nullable Future<?> escalation;

    private boolean assignmentUnsaved;
    private boolean statusUnsaved;

    /** Whether the task may have resources on this node. */
    private boolean needsCleanup;

    /** Whether the task is no longer assigned. */
    private boolean unassigned;

    private boolean waitsForDependency;
    private boolean forceKill;
    private Duration removalRetry = RETRY;

    private ManagedTask(TaskManager manager, Task task) {
        this.manager = manager;
        this.task = task;
        this.status = task.getStatus();
        this.needsCleanup = isAtLeast(TaskState.PREPARING);
    }

    /** Creates a task from the local store. */
    static ManagedTask resumed(TaskManager manager, Task kept) {
        return new ManagedTask(manager, kept);
    }

    /** Creates a task that is new to this node. */
    static ManagedTask assigned(TaskManager manager, Task task) {
        ManagedTask made = new ManagedTask(manager, task);
        made.assignmentUnsaved = true;
        return made;
    }

    String id() {
        return task.getId();
    }

    Task task() {
        return task;
    }

    /** Returns whether the task was told to stop and may still be running. */
    boolean isStopping() {
        return shouldStop() && !isTerminal();
    }

    /** A manager assigns the task, for the first time or again. */
    void assign(Task next, StatusReporter to) {
        reporter = to;
        // A task whose removal has started stays stopped, because its desired state is REMOVE.
        unassigned = false;
        TaskState desired = later(task.getDesiredState(), next.getDesiredState());
        Task merged = next.getDesiredState() == desired
                ? next
                : next.toBuilder().setDesiredState(desired).build();
        if (!withoutState(merged).equals(withoutState(task))) {
            assignmentUnsaved = true;
            if (controller != null) {
                controller.update(merged);
            }
        }
        assignmentUnsaved |= desired != task.getDesiredState();
        task = merged;
        if (!status.equals(next.getStatus())) {
            to.report(id(), status);
        }
        reconcile();
    }

    /** Starts removing the task, which is no longer assigned. */
    void remove() {
        if (unassigned) {
            return;
        }
        unassigned = true;
        reporter = null;
        task = task.toBuilder().setDesiredState(TaskState.REMOVE).build();
        assignmentUnsaved = true;
        reconcile();
    }

    void dependenciesChanged() {
        if (waitsForDependency && manager.missingDependency(task) == null) {
            cancelDelay();
            advance();
        }
    }

    /** Ends the task if it has no process, so that the managers replace it without waiting for the runtime. */
    void onOutage(RuntimeOutage outage) {
        if (isTerminal()
                || !task.getSpec().hasContainer()
                || !outage.abandon(task.toBuilder().setStatus(status).build())) {
            return;
        }
        cancelDelay();
        if (active != null) {
            active.operation.cancel();
            active = null;
        }
        if (status.getState() == TaskState.RUNNING && !shouldStop()) {
            fail("container is gone, and its exit code is unknown: " + outage.reason());
        } else {
            // As at the shutdown of the host, this uses up no restart attempt.
            transitionTo(TaskState.SHUTDOWN, "node cannot run tasks: " + outage.reason());
        }
        advance();
    }

    /** Reacts to a changed desired state by cancelling a conflicting operation or delay. */
    private void reconcile() {
        if (isStopping()) {
            if (active == null) {
                cancelDelay();
            } else if (active.step.compareTo(Step.SHUTDOWN) < 0) {
                cancel(active);
            }
        } else if (unassigned && active == null) {
            cancelDelay();
        }
        advance();
    }

    /** Advances the task as far as possible. */
    void advance() {
        if (active == null && delay == null) {
            decide();
        }
        save();
    }

    private void decide() {
        waitsForDependency = false;
        if (!isTerminal() && shouldStop()) {
            if (needsCleanup) {
                stop();
                return;
            }
            transitionTo(TaskState.SHUTDOWN, "shutdown");
        }
        if (isTerminal()) {
            removeIfUnassigned();
            return;
        }
        TaskState desired = task.getDesiredState();
        if (!isAtLeast(TaskState.ACCEPTED) && isBeyond(desired, status.getState())) {
            transitionTo(TaskState.ACCEPTED, "accepted");
        }
        if (status.getState() == TaskState.ACCEPTED && isBeyond(desired, TaskState.ACCEPTED)) {
            needsCleanup = true;
            transitionTo(TaskState.PREPARING, "preparing");
        }
        if (status.getState() == TaskState.READY && isBeyond(desired, TaskState.READY)) {
            transitionTo(TaskState.STARTING, "starting");
        }
        switch (status.getState()) {
            case PREPARING -> startWhenDependenciesReady(Step.PREPARE);
            case STARTING -> {
                if (manager.hasOutgoingWriter(task)) {
                    retryAfter(RETRY);
                } else {
                    startWhenDependenciesReady(Step.START);
                }
            }
            case RUNNING -> startOperation(Step.AWAIT);
            default -> {
                // Waits for a higher desired state.
            }
        }
    }

    private void stop() {
        if (escalation == null && !forceKill) {
            escalation = manager.schedule(this::escalate, gracePeriod().plus(GRACE_MARGIN));
        }
        startOperation(forceKill ? Step.TERMINATE : Step.SHUTDOWN);
    }

    private void escalate() {
        if (controller != null && controller.isCleaningUp()) {
            escalation = manager.schedule(this::escalate, GRACE_MARGIN);
            return;
        }
        escalation = null;
        forceKill = true;
        if (active != null && active.step == Step.SHUTDOWN) {
            LOG.warn("agent: task did not stop within its grace period, killing it task.id={}", id());
            cancel(active);
        }
    }

    private void removeIfUnassigned() {
        cancelEscalation();
        if (!unassigned) {
            return;
        }
        if (needsCleanup) {
            startOperation(Step.REMOVE);
        } else {
            manager.forget(id());
            assignmentUnsaved = false;
            statusUnsaved = false;
        }
    }

    private void startWhenDependenciesReady(Step step) {
        String missing = manager.missingDependency(task);
        if (missing == null) {
            startOperation(step);
            return;
        }
        waitsForDependency = true;
        if (reporter != null) {
            delay = manager.schedule(
                    () -> {
                        delay = null;
                        fail(missing + " was not sent to this node");
                        advance();
                    },
                    DEPENDENCY_TIMEOUT);
        }
    }

    private void startOperation(Step step) {
        save();
        TaskOperation operation;
        try {
            TaskController own = controller();
            operation = switch (step) {
                case PREPARE -> own.prepare();
                case START -> own.start();
                case AWAIT -> own.await();
                case SHUTDOWN -> own.shutdown();
                case TERMINATE -> own.terminate();
                case REMOVE -> own.remove();
            };
        } catch (TaskFailure e) {
            operation = TaskOperation.failed(e);
        } catch (RuntimeException e) {
            LOG.error("agent: internal error in task operation task.id={} operation={}", id(), step, e);
            operation = TaskOperation.failed(e);
        }
        ActiveOperation begun = new ActiveOperation(step, operation);
        active = begun;
        if (step == Step.TERMINATE || step == Step.REMOVE) {
            delay = manager.schedule(
                    () -> {
                        delay = null;
                        cancel(begun);
                    },
                    CLEANUP_TIMEOUT);
        }
        operation
                .completion()
                .whenComplete((nothing, failure) -> manager.submit(() -> onOperationFinished(begun, failure)));
    }

    private TaskController controller() throws TaskFailure {
        if (controller == null) {
            controller = manager.executor().controller(task);
            controller.setStatusListener(() -> manager.submit(this::refreshStatus));
        }
        return controller;
    }

    private void cancel(ActiveOperation operation) {
        if (operation.cancelled) {
            return;
        }
        operation.cancelled = true;
        cancelDelay();
        delay = manager.schedule(
                () -> {
                    delay = null;
                    LOG.warn(
                            "agent: abandoning a cancelled operation that did not finish task.id={} operation={}",
                            id(),
                            operation.step);
                    active = null;
                    advance();
                },
                CANCEL_TIMEOUT);
        operation.operation.cancel();
    }

    private void onOperationFinished(ActiveOperation operation, @Nullable Throwable failure) {
        if (active != operation) {
            return;
        }
        active = null;
        cancelDelay();
        Throwable reason =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        if (reason == null) {
            onOperationSucceeded(operation.step);
        } else if (operation.step == Step.REMOVE) {
            LOG.warn("agent: failed to remove task, retrying task.id={}: {}", id(), reason.getMessage());
            retryAfter(removalRetry);
            Duration next = removalRetry.multipliedBy(2);
            removalRetry = next.compareTo(REMOVAL_RETRY_MAX) > 0 ? REMOVAL_RETRY_MAX : next;
        } else if (!operation.cancelled) {
            if (reason instanceof TaskFailure task && task.isHostShutdown()) {
                // Managers replace such a task without counting a restart attempt or a finished job.
                String message = String.valueOf(reason.getMessage());
                transitionTo(TaskState.SHUTDOWN, message);
                addEndCode(task.end(), message);
            } else if (reason instanceof TaskFailure task && task.isCompleted()) {
                transitionTo(TaskState.COMPLETE, String.valueOf(reason.getMessage()));
            } else if (reason instanceof TaskFailure task && task.isWaiting()) {
                reportBlocked(task.waitingReason(), String.valueOf(reason.getMessage()));
                retryAfter(RETRY);
            } else if (reason instanceof TaskFailure task && task.isTemporary()) {
                LOG.info("agent: temporary task failure, retrying task.id={}: {}", id(), reason.getMessage());
                retryAfter(RETRY);
            } else if (operation.step == Step.SHUTDOWN) {
                LOG.warn("agent: failed to stop task gracefully, killing it task.id={}: {}", id(), reason.getMessage());
                forceKill = true;
            } else if (reason.getMessage() == null) {
                LOG.error(
                        "agent: internal error in task operation task.id={} operation={}",
                        id(),
                        operation.step,
                        reason);
                fail("internal error; see the daemon log on the node");
            } else {
                fail(reason.getMessage());
                addEndCode(reason instanceof TaskFailure task ? task.end() : TaskEnd.OTHER, reason.getMessage());
            }
        }
        advance();
    }

    private void onOperationSucceeded(Step step) {
        switch (step) {
            case PREPARE -> transitionTo(TaskState.READY, "prepared");
            case START -> {
                transitionTo(TaskState.RUNNING, "started");
                manager.recovery().onStarted(id());
            }
            case AWAIT -> transitionTo(TaskState.COMPLETE, "finished");
            case SHUTDOWN, TERMINATE -> transitionTo(TaskState.SHUTDOWN, "shutdown");
            case REMOVE -> {
                needsCleanup = false;
                controller = null;
            }
        }
    }

    private void retryAfter(Duration duration) {
        delay = manager.schedule(
                () -> {
                    delay = null;
                    advance();
                },
                duration);
    }

    private void transitionTo(TaskState next, String message) {
        change(status.toBuilder().setMessage(message).clearErr(), next);
    }

    /** Reports why the task is blocked, once per reason. */
    private void reportBlocked(WaitingReason code, String reason) {
        if (!reason.equals(status.getErr())) {
            LOG.warn("agent: task is blocked task.id={}: {}", id(), reason);
            status = status.toBuilder()
                    .setErr(reason)
                    .setReasonCode(TaskReasonCode.newBuilder()
                            .setReason(JsonEnums.name(code))
                            .setErrHash(reason.hashCode()))
                    .build();
            statusUnsaved = true;
        }
    }

    /** Reports what has changed about a running task. Its timestamp stays, because that tells since when it runs. */
    private void refreshStatus() {
        if (controller != null && isAtLeast(TaskState.STARTING) && !isTerminal()) {
            TaskStatus.Builder next = status.toBuilder();
            controller.populateStatus(next);
            statusUnsaved |= !status.equals(next.build());
            status = next.build();
            save();
        }
    }

    private void fail(String reason) {
        change(
                status.toBuilder().setErr(reason),
                isAtLeast(TaskState.STARTING) ? TaskState.FAILED : TaskState.REJECTED);
    }

    private void addEndCode(TaskEnd end, String text) {
        status = status.toBuilder()
                .setReasonCode(TaskReasonCode.newBuilder()
                        .setReason(JsonEnums.name(end.reason()))
                        .setSubject(end.subject())
                        .setErrHash(text.hashCode()))
                .build();
    }

    private void change(TaskStatus.Builder next, TaskState state) {
        if (!isBeyond(state, status.getState())) {
            throw new IllegalStateException(
                    "invalid state transition of task " + id() + " from " + status.getState() + " to " + state);
        }
        Instant now = manager.clock().instant();
        next.setState(state)
                .clearReasonCode()
                .setTimestamp(
                        Timestamp.newBuilder().setSeconds(now.getEpochSecond()).setNanos(now.getNano()))
                .clearAppliedBy()
                .clearAppliedAt();
        // The client of a one-off task attaches to the container before it starts.
        if (controller != null && (isAtLeast(TaskState.STARTING) || task.hasOneOff())) {
            controller.populateStatus(next);
        }
        status = next.build();
        statusUnsaved = true;
    }

    /** Saves the changes, then reports them. */
    private void save() {
        if (assignmentUnsaved) {
            manager.store().put(task.toBuilder().setStatus(status).build());
        } else if (statusUnsaved) {
            manager.store().putStatus(id(), status);
        }
        if (statusUnsaved && reporter != null) {
            reporter.report(id(), status);
        }
        assignmentUnsaved = false;
        statusUnsaved = false;
    }

    private void cancelDelay() {
        if (delay != null) {
            delay.cancel(false);
            delay = null;
        }
    }

    private void cancelEscalation() {
        if (escalation != null) {
            escalation.cancel(false);
            escalation = null;
        }
    }

    private Duration gracePeriod() {
        if (!task.getSpec().getContainer().hasStopGracePeriod()) {
            return GRACE_DEFAULT;
        }
        com.google.protobuf.Duration wished = task.getSpec().getContainer().getStopGracePeriod();
        return Duration.ofSeconds(wished.getSeconds(), wished.getNanos());
    }

    private boolean shouldStop() {
        return task.getDesiredState().getNumber() >= TaskState.SHUTDOWN_VALUE;
    }

    private boolean isTerminal() {
        return isBeyond(status.getState(), TaskState.RUNNING);
    }

    private boolean isAtLeast(TaskState state) {
        return status.getState().getNumber() >= state.getNumber();
    }

    private static boolean isBeyond(TaskState state, TaskState other) {
        return state.getNumber() > other.getNumber();
    }

    private static TaskState later(TaskState one, TaskState other) {
        return isBeyond(one, other) ? one : other;
    }

    private static Task withoutState(Task task) {
        return task.toBuilder().clearStatus().clearMeta().clearDesiredState().build();
    }
}
