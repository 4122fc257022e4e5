package io.skep.task.network;

import io.skep.common.EngineException;
import io.skep.common.network.Subnet;
import io.skep.control.model.TaskPorts;
import io.skep.network.Networks;
import io.skep.network.SandboxIsolation;
import io.skep.task.container.TaskTemplates;
import io.skep.wire.Task;
import io.skep.wire.TaskIsolation;
import io.skep.wire.TaskState;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Applies the isolation that the managers send with one task to its container. Thread-safe. */
public final class TaskIsolator {
    private static final Logger LOG = LoggerFactory.getLogger(TaskIsolator.class);
    private static final Duration RETRY = Duration.ofSeconds(2);

    private final Supplier<Networks> networks;
    private final AtomicBoolean retrying = new AtomicBoolean();
    private volatile Task task;

    // Guarded by this.
    private boolean removed;

    TaskIsolator(Supplier<Networks> networks, Task task) {
        this.networks = networks;
        this.task = task;
    }

    /** Applies a change in the background. A stopping task stays isolated, because its writes may be discarded. */
    public void update(Task changed) {
        if (changed.getDesiredStateValue() < TaskState.SHUTDOWN_VALUE
                && !changed.getIsolation().equals(task.getIsolation())) {
            task = changed;
            Thread.ofVirtual().name("task-isolation-" + task.getId()).start(this::applyOrRetry);
        }
    }

    /** Must succeed before the container starts. */
    public synchronized void apply() throws IOException {
        SandboxIsolation isolation = networks.get().isolation();
        Task latest = task;
        if (latest.hasIsolation() && !removed) {
            isolation.isolate(TaskTemplates.name(latest), peers(latest));
        } else {
            isolation.lift(TaskTemplates.name(latest));
        }
    }

    /** For a running container. One thread repeats a failed attempt, at most until the container has stopped. */
    public void applyOrRetry() {
        try {
            apply();
        } catch (IOException | EngineException e) {
            if (retrying.compareAndSet(false, true)) {
                LOG.warn("failed to change a task's isolation, retrying: task.id={}: {}", task.getId(), e.getMessage());
                Thread.ofVirtual().name("task-isolation-" + task.getId()).start(this::retry);
            }
        }
    }

    private void retry() {
        try {
            Thread.sleep(RETRY);
            retrying.set(false);
            applyOrRetry();
        } catch (InterruptedException _) {
            // The daemon is stopping.
        }
    }

    /** Forgets the task, whose container has been removed. */
    public synchronized void remove() throws IOException {
        removed = true;
        apply();
    }

    private static SandboxIsolation.Peers peers(Task task) {
        TaskIsolation isolation = task.getIsolation();
        return new SandboxIsolation.Peers(
                isolation.getStack(),
                isolation.getPeersList().stream()
                        .collect(Collectors.toMap(
                                TaskIsolation.Peers::getNetworkId,
                                peers -> peers.getAddressesList().stream()
                                        .map(address -> Subnet.parse(address).address())
                                        .toList())),
                TaskPorts.proxied(task.getSpec()));
    }
}
