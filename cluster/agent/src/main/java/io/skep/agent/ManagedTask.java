package io.skep.agent;

import com.google.protobuf.Timestamp;
import io.skep.wire.Task;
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
    private static final Duration CANCEL_PATIENCE = Duration.ofSeconds(30);
    private static final Duration LAST_STEP_PATIENCE = Duration.ofMinutes(2);
    private static final Duration DEPENDENCY_PATIENCE = Duration.ofSeconds(30);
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
    private static final class Underway {
        private final Step step;
        private final Operation operation;
        private boolean cancelled;

        Underway(Step step, Operation operation) {
            this.step = step;
            this.operation = operation;
        }
    }

    private final TaskManager manager;
    private Task task;
    private TaskStatus status;
    private @Nullable StatusReporter reporter;
    private @Nullable Controller controller;
    private @Nullable Underway underway;

    /** The retry delay before the next operation, or the timeout of the active one. */
    private @Nullable Future<?> delay;

    /** The timer that kills a task which does not stop. */
    private @Nullable Future<?> escalation;

    private boolean assignmentUnsaved;
    private boolean statusUnsaved;

    /** Whether the task may have resources on this node. */
    private boolean touched;

    /** Whether the task is no longer assigned. */
    private boolean leaving;

    private boolean waitsForDependency;
    private boolean byForce;
    private Duration removalRetry = RETRY;

    private ManagedTask(TaskManager manager, Task task) {
        this.manager = manager;
        this.task = task;
        this.status = task.getStatus();
        this.touched = isAtLeast(TaskState.PREPARING);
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

    /** A manager assigns the task, for the first time or again. */
    void assign(Task next, StatusReporter to) {
        reporter = to;
        // A task whose removal has started stays stopped, because its desired state is REMOVE.
        leaving = false;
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
        reconsider();
    }

    /** The task is assigned no longer. */
    void remove() {
        if (leaving) {
            return;
        }
        leaving = true;
        reporter = null;
        task = task.toBuilder().setDesiredState(TaskState.REMOVE).build();
        assignmentUnsaved = true;
        reconsider();
    }

    void dependenciesChanged() {
        if (waitsForDependency && manager.missing(task) == null) {
            endDelay();
            advance();
        }
    }

    /** Reacts to a changed desired state by cancelling a conflicting operation or delay. */
    private void reconsider() {
        if (isToStop() && !isOver()) {
            if (underway == null) {
                endDelay();
            } else if (underway.step.compareTo(Step.SHUTDOWN) < 0) {
                cancel(underway);
            }
        } else if (leaving && underway == null) {
            endDelay();
        }
        advance();
    }

    /** Advances the task as far as possible. */
    void advance() {
        if (underway == null && delay == null) {
            decide();
        }
        save();
    }

    private void decide() {
        waitsForDependency = false;
        if (!isOver() && isToStop()) {
            if (touched) {
                stop();
                return;
            }
            move(TaskState.SHUTDOWN, "shutdown");
        }
        if (isOver()) {
            leaveIfWished();
            return;
        }
        TaskState desired = task.getDesiredState();
        if (!isAtLeast(TaskState.ACCEPTED) && isBeyond(desired, status.getState())) {
            move(TaskState.ACCEPTED, "accepted");
        }
        if (status.getState() == TaskState.ACCEPTED && isBeyond(desired, TaskState.ACCEPTED)) {
            touched = true;
            move(TaskState.PREPARING, "preparing");
        }
        if (status.getState() == TaskState.READY && isBeyond(desired, TaskState.READY)) {
            move(TaskState.STARTING, "starting");
        }
        switch (status.getState()) {
            case PREPARING -> beginWithDependencies(Step.PREPARE);
            case STARTING -> beginWithDependencies(Step.START);
            case RUNNING -> begin(Step.AWAIT);
            default -> {
                // Waits for a higher desired state.
            }
        }
    }

    private void stop() {
        if (escalation == null && !byForce) {
            escalation = manager.schedule(this::escalate, grace().plus(GRACE_MARGIN));
        }
        begin(byForce ? Step.TERMINATE : Step.SHUTDOWN);
    }

    private void escalate() {
        escalation = null;
        byForce = true;
        if (underway != null && underway.step == Step.SHUTDOWN) {
            LOG.warn("agent: task did not stop within its grace period, killing it task.id={}", id());
            cancel(underway);
        }
    }

    private void leaveIfWished() {
        endEscalation();
        if (!leaving) {
            return;
        }
        if (touched) {
            begin(Step.REMOVE);
        } else {
            manager.forget(id());
            assignmentUnsaved = false;
            statusUnsaved = false;
        }
    }

    private void beginWithDependencies(Step step) {
        String missing = manager.missing(task);
        if (missing == null) {
            begin(step);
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
                    DEPENDENCY_PATIENCE);
        }
    }

    private void begin(Step step) {
        save();
        Operation operation;
        try {
            Controller own = controller();
            operation = switch (step) {
                case PREPARE -> own.prepare();
                case START -> own.start();
                case AWAIT -> own.await();
                case SHUTDOWN -> own.shutdown();
                case TERMINATE -> own.terminate();
                case REMOVE -> own.remove();
            };
        } catch (TaskFailure e) {
            operation = Operation.failed(e);
        } catch (RuntimeException e) {
            LOG.error("agent: internal error in task operation task.id={} operation={}", id(), step, e);
            operation = Operation.failed(e);
        }
        Underway begun = new Underway(step, operation);
        underway = begun;
        if (step == Step.TERMINATE || step == Step.REMOVE) {
            delay = manager.schedule(
                    () -> {
                        delay = null;
                        cancel(begun);
                    },
                    LAST_STEP_PATIENCE);
        }
        operation.ended().whenComplete((nothing, failure) -> manager.give(() -> ended(begun, failure)));
    }

    private Controller controller() throws TaskFailure {
        if (controller == null) {
            controller = manager.executor().controller(task);
        }
        return controller;
    }

    private void cancel(Underway operation) {
        if (operation.cancelled) {
            return;
        }
        operation.cancelled = true;
        endDelay();
        delay = manager.schedule(
                () -> {
                    delay = null;
                    LOG.warn(
                            "agent: abandoning a cancelled operation that did not finish task.id={} operation={}",
                            id(),
                            operation.step);
                    underway = null;
                    advance();
                },
                CANCEL_PATIENCE);
        operation.operation.cancel();
    }

    private void ended(Underway operation, @Nullable Throwable failure) {
        if (underway != operation) {
            return;
        }
        underway = null;
        endDelay();
        Throwable reason =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        if (reason == null) {
            succeeded(operation.step);
        } else if (operation.step == Step.REMOVE) {
            LOG.warn("agent: failed to remove task, retrying task.id={}: {}", id(), reason.getMessage());
            pause(removalRetry);
            Duration next = removalRetry.multipliedBy(2);
            removalRetry = next.compareTo(REMOVAL_RETRY_MAX) > 0 ? REMOVAL_RETRY_MAX : next;
        } else if (!operation.cancelled) {
            if (reason instanceof TaskFailure task && task.isHostShutdown()) {
                // Managers replace such a task without counting a restart attempt or a finished job.
                move(TaskState.SHUTDOWN, String.valueOf(reason.getMessage()));
            } else if (reason instanceof TaskFailure task && task.isWaiting()) {
                explain(String.valueOf(reason.getMessage()));
                pause(RETRY);
            } else if (reason instanceof TaskFailure task && task.isTemporary()) {
                LOG.info("agent: temporary task failure, retrying task.id={}: {}", id(), reason.getMessage());
                pause(RETRY);
            } else if (operation.step == Step.SHUTDOWN) {
                LOG.warn("agent: failed to stop task gracefully, killing it task.id={}: {}", id(), reason.getMessage());
                byForce = true;
            } else if (reason.getMessage() == null) {
                LOG.error(
                        "agent: internal error in task operation task.id={} operation={}",
                        id(),
                        operation.step,
                        reason);
                fail("internal error; see the daemon log on the node");
            } else {
                fail(reason.getMessage());
            }
        }
        advance();
    }

    private void succeeded(Step step) {
        switch (step) {
            case PREPARE -> move(TaskState.READY, "prepared");
            case START -> move(TaskState.RUNNING, "started");
            case AWAIT -> move(TaskState.COMPLETE, "finished");
            case SHUTDOWN, TERMINATE -> move(TaskState.SHUTDOWN, "shutdown");
            case REMOVE -> {
                touched = false;
                controller = null;
            }
        }
    }

    private void pause(Duration duration) {
        delay = manager.schedule(
                () -> {
                    delay = null;
                    advance();
                },
                duration);
    }

    private void move(TaskState next, String message) {
        change(status.toBuilder().setMessage(message).clearErr(), next);
    }

    /** Reports why the task is blocked, once per reason. */
    private void explain(String reason) {
        if (!reason.equals(status.getErr())) {
            LOG.warn("agent: task is blocked task.id={}: {}", id(), reason);
            status = status.toBuilder().setErr(reason).build();
            statusUnsaved = true;
        }
    }

    private void fail(String reason) {
        change(
                status.toBuilder().setErr(reason),
                isAtLeast(TaskState.STARTING) ? TaskState.FAILED : TaskState.REJECTED);
    }

    private void change(TaskStatus.Builder next, TaskState state) {
        if (!isBeyond(state, status.getState())) {
            throw new IllegalStateException(
                    "invalid state transition of task " + id() + " from " + status.getState() + " to " + state);
        }
        Instant now = manager.clock().instant();
        next.setState(state)
                .setTimestamp(
                        Timestamp.newBuilder().setSeconds(now.getEpochSecond()).setNanos(now.getNano()))
                .clearAppliedBy()
                .clearAppliedAt();
        if (controller != null && isAtLeast(TaskState.STARTING)) {
            controller.describe(next);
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

    private void endDelay() {
        if (delay != null) {
            delay.cancel(false);
            delay = null;
        }
    }

    private void endEscalation() {
        if (escalation != null) {
            escalation.cancel(false);
            escalation = null;
        }
    }

    private Duration grace() {
        if (!task.getSpec().getContainer().hasStopGracePeriod()) {
            return GRACE_DEFAULT;
        }
        com.google.protobuf.Duration wished = task.getSpec().getContainer().getStopGracePeriod();
        return Duration.ofSeconds(wished.getSeconds(), wished.getNanos());
    }

    private boolean isToStop() {
        return task.getDesiredState().getNumber() >= TaskState.SHUTDOWN_VALUE;
    }

    private boolean isOver() {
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
