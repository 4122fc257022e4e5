package io.skep.control.service.job;

import com.google.protobuf.Timestamp;
import io.skep.control.model.CommandException;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.JobRun;
import io.skep.wire.ScheduleStatus;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Starts and finishes the runs of jobs. A run is one job iteration; a scheduled job has a record of each. */
public final class JobRuns {
    private JobRuns() {}

    /**
     * Applies the schedule labels of a created or updated service. An update of a scheduled job neither starts nor
     * stops a run.
     *
     * @param before null for a new service
     * @throws CommandException if a label is invalid, unless an earlier release stored it
     */
    public static Service withSchedule(@Nullable Service before, Service after) {
        JobSchedule schedule;
        try {
            schedule = JobSchedule.parse(after.getSpec());
        } catch (CommandException e) {
            if (before != null && !before.hasSchedule() && JobSchedule.sameLabels(before.getSpec(), after.getSpec())) {
                return after;
            }
            throw e;
        }
        if (schedule == null) {
            return after.hasSchedule() ? after.toBuilder().clearSchedule().build() : after;
        }
        Service.Builder job = after.toBuilder();
        if (before == null || !before.hasSchedule()) {
            return job.setSchedule(ScheduleStatus.getDefaultInstance()).build();
        }
        job.setJobStatus(before.getJobStatus());
        JobSchedule earlier = JobSchedule.of(before);
        if (earlier == null
                || !earlier.expression().equals(schedule.expression())
                || !earlier.timeZone().equals(schedule.timeZone())) {
            job.getScheduleBuilder().clearHandled().clearQueued();
        }
        trim(job, schedule.history());
        return job.build();
    }

    /** Returns whether a job may have tasks in progress: a scheduled one has none between its runs. */
    public static boolean isActive(Service job) {
        return !job.hasSchedule() || inProgress(job.getSchedule()) != null;
    }

    public static @Nullable JobRun inProgress(ScheduleStatus status) {
        List<JobRun> runs = status.getRunsList();
        return runs.isEmpty() || runs.getLast().getState() != JobRun.State.RUNNING ? null : runs.getLast();
    }

    /** Returns whether a task belongs to the job's current iteration, and that has not ended. */
    public static boolean isCurrent(Service job, Task task) {
        return task.getJobIteration().getIndex()
                        == job.getJobStatus().getJobIteration().getIndex()
                && isActive(job);
    }

    /** Returns whether a task belongs to one of the kept runs of its scheduled job. */
    public static boolean isKept(Service job, Task task) {
        return job.getSchedule().getRunsList().stream()
                .anyMatch(run -> run.getNumber() == task.getJobIteration().getIndex());
    }

    /** Returns the runs of a job, oldest first. An ordinary job has one, which is derived from its tasks. */
    public static List<JobRun> of(ClusterState state, Service job) {
        if (job.hasSchedule()) {
            return job.getSchedule().getRunsList();
        }
        RunProgress progress = RunProgress.of(state, job);
        JobRun.Builder run = JobRun.newBuilder()
                .setNumber(job.getJobStatus().getJobIteration().getIndex())
                .setStartedAt(job.getJobStatus().getLastExecution())
                .setState(progress.state())
                .setError(progress.error());
        if (progress.state() != JobRun.State.RUNNING) {
            run.setFinishedAt(RunProgress.tasks(state, job).stream()
                    .map(TaskStates::statusTime)
                    .max(Comparator.naturalOrder())
                    .map(ProtoTimes::timestamp)
                    .orElse(run.getStartedAt()));
        }
        return List.of(run.build());
    }

    /**
     * Starts a run, which replaces any in progress.
     *
     * @param scheduledAt null for a run that a user starts
     */
    public static void start(Service.Builder job, @Nullable Timestamp scheduledAt, Instant now) {
        JobSchedule schedule = JobSchedule.of(job.build());
        long number = job.getJobStatus().getJobIteration().getIndex() + 1;
        job.getJobStatusBuilder()
                .setLastExecution(ProtoTimes.timestamp(now))
                .getJobIterationBuilder()
                .setIndex(number);
        if (!job.hasSchedule()) {
            return;
        }
        if (inProgress(job.getSchedule()) != null) {
            finish(job, JobRun.State.REPLACED, "", now);
        }
        JobRun.Builder run = JobRun.newBuilder().setNumber(number).setStartedAt(ProtoTimes.timestamp(now));
        if (scheduledAt != null) {
            run.setScheduledAt(scheduledAt);
        }
        job.getScheduleBuilder().addRuns(run);
        trim(job, schedule == null ? 1 : schedule.history());
    }

    /** Finishes the run in progress. */
    public static void finish(Service.Builder job, JobRun.State state, String error, Instant now) {
        last(job).setState(state).setError(error).setFinishedAt(ProtoTimes.timestamp(now));
    }

    /** Counts a scheduled time that is skipped because of the run in progress. */
    public static void skip(Service.Builder job) {
        JobRun.Builder run = last(job);
        run.setSkipped(run.getSkipped() + 1);
    }

    private static JobRun.Builder last(Service.Builder job) {
        ScheduleStatus.Builder status = job.getScheduleBuilder();
        return status.getRunsBuilder(status.getRunsCount() - 1);
    }

    private static void trim(Service.Builder job, int history) {
        ScheduleStatus.Builder status = job.getScheduleBuilder();
        while (status.getRunsCount() > history) {
            status.removeRuns(0);
        }
    }
}
