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
 * Determines which tasks are still running after a restart. Managers consider a task running until its failure is
 * reported, and must not start its dependents on that basis.
 *
 * <p>The stored tasks do not suffice, because a power loss drops the latest ones. Recovery therefore lasts until the
 * containers of the first complete assignment have been checked. Confined to the serial executor.
 */
final class TaskRecovery {
    private static final Logger LOG = LoggerFactory.getLogger(TaskRecovery.class);
    private static final Duration RETRY = Duration.ofMinutes(1);

    private final TaskExecutor executor;
    private final Executor serial;
    private final BiConsumer<Runnable, Duration> timer;
    private final Set<String> unconfirmed = new LinkedHashSet<>();
    /** True until the first complete assignment; later tasks are started by this daemon. */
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

    /** Marks a stored or assigned task as unconfirmed if its state is STARTING or RUNNING. */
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

    /** Checks again, because a task that had no container before the restart may have one now. */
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
