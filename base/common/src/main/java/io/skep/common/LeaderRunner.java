package io.skep.common;

import java.time.Duration;
import java.util.List;

/**
 * A feature's I/O on the leader. It only says which jobs should run; the manager's {@code RunnerHost} starts, retries,
 * cancels and reports them. The methods are called one at a time, and must not block.
 *
 * @param <C> its access to the cluster
 */
public interface LeaderRunner<C> {
    /** Returns the work for a user, in the form "deploy from git". Must not name an object that only some may see. */
    String purpose();

    /** Returns the jobs that should run now; none while the feature is unused, so that it costs no thread. */
    List<LeaderJob> jobs(C cluster);

    /** Called when this node stops leading or its manager is replaced. The jobs are interrupted, but may still run. */
    default void stopped() {}

    /** Returns the least time between calls of {@link #jobs}, if they cost too much to be made every second. */
    default Duration period() {
        return Duration.ZERO;
    }

    /** Returns whether it also runs on the managers that do not lead. */
    default boolean runsOnFollowers() {
        return false;
    }
}
