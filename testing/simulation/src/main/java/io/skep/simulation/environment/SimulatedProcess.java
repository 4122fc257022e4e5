package io.skep.simulation.environment;

import io.grpc.Deadline;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * A process on a simulated host, with its clocks.
 *
 * <p>Once it is killed, none of its scheduled tasks run. While it is paused, they wait until it resumes. Any exception
 * from a task fails the run.
 */
public final class SimulatedProcess implements InstantSource {
    private final VirtualTime time;
    private final SimulatedHost host;
    private final Consumer<Throwable> failed;
    private final ArrayDeque<Runnable> backlog = new ArrayDeque<>();
    private final Set<SimulatedConnection.End> connections = new LinkedHashSet<>();
    private final Deadline.Ticker ticker = new MonotonicClock(this);
    private boolean alive = true;
    private boolean stopped;

    public SimulatedProcess(VirtualTime time, SimulatedHost host, Consumer<Throwable> failed) {
        this.time = time;
        this.host = host;
        this.failed = failed;
        host.processes.add(this);
    }

    public VirtualTime time() {
        return time;
    }

    public SimulatedHost host() {
        return host;
    }

    public boolean isAlive() {
        return alive;
    }

    public boolean isStopped() {
        return stopped;
    }

    Set<SimulatedConnection.End> connections() {
        return connections;
    }

    /** Kills the process, like SIGKILL. */
    public void kill() {
        alive = false;
        backlog.clear();
        host.processes.remove(this);
    }

    /** Pauses the process, like SIGSTOP. */
    public void stop() {
        stopped = true;
    }

    /** Resumes the process and runs the tasks that were queued while it was paused. */
    public void resume() {
        stopped = false;
        List<Runnable> waited = new ArrayList<>(backlog);
        backlog.clear();
        waited.forEach(task -> time.afterNanos(0, () -> run(task)));
    }

    /** Runs a task in this process: now, or when it resumes if it is paused, or never if it is dead. */
    public void run(Runnable task) {
        if (!alive) {
            return;
        }
        if (stopped) {
            backlog.add(task);
            return;
        }
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            failed.accept(e);
        }
    }

    @Override
    public Instant instant() {
        return time.instant().plusNanos(host.wallOffsetNanos);
    }

    /** Returns its monotonic clock. */
    public Deadline.Ticker ticker() {
        return ticker;
    }

    private static final class MonotonicClock extends Deadline.Ticker {
        private final SimulatedProcess process;

        MonotonicClock(SimulatedProcess process) {
            this.process = process;
        }

        @Override
        public long nanoTime() {
            return process.time.nanos() + process.host.bootNanos;
        }
    }
}
