package io.skep.apitypes.job;

import io.skep.apitypes.json.JsonName;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A job. The fields from {@code TimeZone} to {@code Queued} are present only with a schedule.
 *
 * @param id the service's ID
 * @param name the service's name
 * @param stack its stack, or empty
 * @param mode {@code replicated-job} or {@code global-job}
 * @param schedule empty if it has none
 * @param timeZone the time zone of the schedule
 * @param overlap what happens when a run is due while another is in progress
 * @param timeoutSeconds how long a run may take
 * @param history how many runs are kept
 * @param suspended whether it has 0 replicas
 * @param nextRunAt absent if it is suspended or {@code @manual}
 * @param queued whether a run waits for the one in progress
 * @param runs newest first
 */
public record JobDetails(
        String id,
        String name,
        String stack,
        String mode,
        String schedule,
        @Nullable String timeZone,
        @Nullable String overlap,
        @Nullable Long timeoutSeconds,
        @Nullable Integer history,
        @Nullable Boolean suspended,
        @Nullable Instant nextRunAt,
        @Nullable Boolean queued,
        List<Run> runs) {
    /**
     * One run of a job.
     *
     * @param number the {@code JobIteration} of its tasks
     * @param trigger {@code schedule}, {@code manual}, or {@code deploy} for the only kept run of a job without a
     *     schedule
     * @param scheduledAt when it was due, if the schedule started it
     * @param state its progress or result
     * @param startedAt when it started
     * @param finishedAt absent while it runs
     * @param skipped how many scheduled times were skipped because it was in progress
     * @param error the reason of a failure
     * @param tasks read their logs from {@code /tasks/{id}/logs}
     */
    public record Run(
            long number,
            String trigger,
            @Nullable Instant scheduledAt,
            RunState state,
            Instant startedAt,
            @Nullable Instant finishedAt,
            long skipped,
            String error,
            List<RunTask> tasks) {}

    /**
     * A task of a run.
     *
     * @param id the task's ID
     * @param name the task's name
     * @param nodeId its node; empty until it is assigned
     * @param state the task's state, as in Docker's API
     */
    public record RunTask(String id, String name, String nodeId, String state) {}

    public enum RunState {
        RUNNING,
        SUCCEEDED,
        FAILED,
        @JsonName("timed out")
        TIMED_OUT,
        REPLACED,
        UNKNOWN
    }
}
