package io.skep.common;

import java.time.Duration;

/**
 * Work that a {@link LeaderRunner} wants done on a thread of its own. It may be interrupted at any time, so it must
 * record its progress in the cluster state, from which the next leader continues.
 *
 * @param name names the thread and starts its log messages. Only one job of a name runs at a time
 * @param retryDelay the time between a failure and the next run
 * @param runsToCompletion whether a run continues when its runner no longer lists the job
 */
public record LeaderJob(String name, Duration retryDelay, boolean runsToCompletion, Work work) {
    /** One run. An unchecked exception is a failure. */
    public interface Work {
        void run(Failures failures) throws InterruptedException;
    }

    /** Takes the failures that a run retries itself. Thread-safe. */
    public interface Failures {
        /** Logs and counts a failure, described as in "a step of stack shop failed". */
        void report(String what, Throwable cause);
    }

    /** Returns a job that runs for as long as its runner lists it. */
    public static LeaderJob loop(String name, Duration retryDelay, Work work) {
        return new LeaderJob(name, retryDelay, false, work);
    }

    /** Returns a job that starts when its runner lists it, and then ends by itself or with the leadership. */
    public static LeaderJob once(String name, Duration retryDelay, Work work) {
        return new LeaderJob(name, retryDelay, true, work);
    }
}
