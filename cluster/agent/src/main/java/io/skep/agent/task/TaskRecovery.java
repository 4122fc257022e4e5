package io.skep.agent.task;

import io.skep.agent.exec.TaskExecutor;
import io.skep.wire.NodeDescription;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out, after a restart, which tasks still run. Until a task's failure is reported, managers have it as running,
 * and they must not start its dependents for that.
 *
 * <p>The stored tasks do not suffice, because a power cut loses the latest ones. So recovery lasts until the containers
 * of the first complete assignment have been checked. Confined to the serial executor.
 */
final class TaskRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(TaskRecovery.class);
    private static final Duration RETRY = Duration.ofMinutes(1);

    private final TaskExecutor executor;
    private final Executor serial;
    private final BiConsumer<Runnable, Duration> timer;
    private final Set<String> unconfirmed = new LinkedHashSet<>();
    /** Until the first complete assignment; later tasks are started by this daemon. */
    private boolean collecting;

    private boolean recovering;
    private Runnable onChange = () -> {};

    TaskRecovery(TaskExecutor executor, Executor serial, BiConsumer<Runnable, Duration> timer) {
        this.timer = timer;
        this.executor = executor;
        this.serial = serial;
    }

    void begin() {
        collecting = true;
        recovering = true;
    }

    void setListener(Runnable listener) {
        onChange = listener;
    }

    /** Notes a task as it is stored, or as the managers have it. */
    void note(Task task) {
        TaskState state = task.getStatus().getState();
        if (collecting && (state == TaskState.STARTING || state == TaskState.RUNNING)) {
            unconfirmed.add(task.getId());
        }
    }

    void onCompleteAssignment() {
        if (collecting) {
            collecting = false;
            confirm();
        }
    }

    /** A task that had not got its container before the restart may get it now. */
    void onStarted(String taskId) {
        if (!collecting && unconfirmed.contains(taskId)) {
            confirm();
        }
    }

    private void confirm() {
        var _ = executor.findRunning(new LinkedHashSet<>(unconfirmed))
                .whenComplete((running, failure) -> serial.execute(() -> {
                    if (failure == null) {
                        unconfirmed.removeAll(running);
                    } else {
                        LOG.warn("agent: failed to list the running containers: {}", failure.getMessage());
                        timer.accept(this::confirm, RETRY);
                    }
                    recovering = false;
                    onChange.run();
                }));
    }

    void describe(NodeDescription.Builder description) {
        if (recovering) {
            description.setRecoveringTasks(true);
        } else {
            description.addAllUnconfirmedTasks(unconfirmed);
        }
    }
}
