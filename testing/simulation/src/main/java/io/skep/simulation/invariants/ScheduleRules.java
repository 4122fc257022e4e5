package io.skep.simulation.invariants;

import io.skep.simulation.environment.ViolationRecorder;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.JobRun;
import io.skep.wire.ScheduleStatus;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TimeRange;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks scheduled jobs: a run starts only for a scheduled time or a command, each time fires once, and a run's result
 * and history are true. Schedules here have the form "every N seconds".
 */
public final class ScheduleRules {
    private static final String RULE = "scheduled runs";
    private static final String LABEL = "io.skep.schedule";

    private final ViolationRecorder verdict;
    /** By service ID, the times that have fired since its schedule last changed. */
    private final Map<String, Set<Long>> fired = new HashMap<>();

    ScheduleRules(ViolationRecorder verdict) {
        this.verdict = verdict;
    }

    private static String schedule(Service service) {
        return label(service, "");
    }

    private static String label(Service service, String suffix) {
        return service.getSpec().getAnnotations().getLabelsOrDefault(LABEL + suffix, "");
    }

    /** Returns whether a job has a schedule that fires within a run of the simulation. */
    public static boolean isFiring(Service service) {
        return schedule(service).startsWith("*/");
    }

    public static boolean isScheduled(Service service) {
        return !schedule(service).isEmpty();
    }

    /** Returns whether a job is scheduled and between two runs. */
    static boolean isIdle(Service job) {
        List<JobRun> runs = job.getSchedule().getRunsList();
        return isScheduled(job) && (runs.isEmpty() || runs.getLast().getState() != JobRun.State.RUNNING);
    }

    private static long period(Service job) {
        return Long.parseLong(
                schedule(job).substring("*/".length(), schedule(job).indexOf(' ')));
    }

    /** A dormant schedule fires too, if it was set while the leader's clock was years behind. */
    private static boolean isOnSchedule(Service job, long second) {
        return isFiring(job)
                ? second % period(job) == 0
                : Instant.ofEpochSecond(second).toString().endsWith("-02-29T00:00:00Z");
    }

    /** Returns whether a job has dealt with the last scheduled time that a clock has passed. */
    public static boolean hasCaughtUp(Service job, Instant clock) {
        return contains(job.getSchedule(), clock.getEpochSecond() - clock.getEpochSecond() % period(job));
    }

    private static boolean contains(ScheduleStatus status, long second) {
        return status.getHandledList().stream()
                .anyMatch(range -> range.getFirst() <= second && second <= range.getLast());
    }

    /** @param commands the clients' commands that the entry executed */
    void check(CommittedChange change, Service job, List<CommittedChange.OfTask> tasks, List<Command> commands) {
        if (!isScheduled(job)) {
            return;
        }
        Service before = change.before().services().get(job.getId());
        long requested = commands.stream()
                .filter(command -> command.getRunJob().getServiceId().equals(job.getId()))
                .count();
        if (before == null || !schedule(before).equals(schedule(job))) {
            fired.remove(job.getId());
        }
        if (before == null || !isScheduled(before)) {
            require(job, job.getSchedule().getRunsCount() <= requested, "ran when it got its schedule");
        } else {
            checkStarts(change, before, job, requested);
            checkResults(change, before, job);
        }
        require(job, job.getSchedule().getRunsCount() <= Long.parseLong(label(job, ".history")), "keeps too many runs");
        for (CommittedChange.OfTask each : tasks) {
            Task task = each.task();
            if (each.after() == null && isKept(job, task)) {
                require(
                        job,
                        TaskPredicates.inSlot(change.after(), job, task).stream()
                                .anyMatch(other -> other.getJobIteration().equals(task.getJobIteration())),
                        "lost the tasks of a kept run");
            }
        }
    }

    private void checkStarts(CommittedChange change, Service before, Service job, long requested) {
        Service timed = isFiring(job) ? job : before;
        long earlier = before.getJobStatus().getJobIteration().getIndex();
        List<Long> times = job.getSchedule().getRunsList().stream()
                .filter(run -> run.getNumber() > earlier && run.hasScheduledAt())
                .map(run -> run.getScheduledAt().getSeconds())
                .toList();
        require(
                job,
                job.getJobStatus().getJobIteration().getIndex() - earlier == requested + times.size(),
                "started a run without a scheduled time or a command");
        require(job, times.size() <= 1, "caught up more than once");
        for (long time : times) {
            require(job, isOnSchedule(timed, time) && time <= change.at().getEpochSecond(), "ran off schedule");
            require(
                    job,
                    fired.computeIfAbsent(job.getId(), _ -> new HashSet<>()).add(time),
                    "fired " + Instant.ofEpochSecond(time) + " twice");
            boolean replaced = job.getSchedule().getRunsList().stream()
                    .anyMatch(run -> run.getNumber() == earlier && run.getState() == JobRun.State.REPLACED);
            require(job, !replaced || requested > 0 || label(job, ".overlap").equals("replace"), "replaced a run");
        }
        if (schedule(before).equals(schedule(job))) {
            checkNoneLost(before.getSchedule(), job, times);
        }
    }

    /** A time marked as handled must have fired, be queued, or have been skipped because a run was in progress. */
    private void checkNoneLost(ScheduleStatus before, Service job, List<Long> times) {
        ScheduleStatus after = job.getSchedule();
        for (TimeRange range : after.getHandledList()) {
            long time = range.getLast();
            if (!contains(before, time) && before.getHandled(0).getFirst() < time) {
                require(job, isOnSchedule(job, time), "handled a time that is not on its schedule");
                boolean skipped = !label(job, ".overlap").equals("replace")
                        && ((!isIdle(job) && after.getRunsList().getLast().getSkipped() > 0)
                                || endedAfterSkipping(before, after, times));
                require(
                        job,
                        times.contains(time) || after.getQueued().getSeconds() == time || skipped,
                        "lost the time " + Instant.ofEpochSecond(time) + "; its runs are "
                                + after.getRunsList().stream()
                                        .map(run -> run.getState() + " skipped " + run.getSkipped())
                                        .toList());
            }
        }
    }

    /**
     * Returns whether the run that was in progress made the job skip a time in the step in which it ended. The queued
     * run may have started in that step too, and displaced it from the history.
     */
    private static boolean endedAfterSkipping(ScheduleStatus before, ScheduleStatus after, List<Long> times) {
        return before.getRunsList().stream()
                .filter(run -> run.getState() == JobRun.State.RUNNING)
                .anyMatch(run -> after.getRunsList().stream()
                        .filter(kept -> kept.getNumber() == run.getNumber())
                        .findAny()
                        .map(kept -> kept.getSkipped() > run.getSkipped())
                        .orElse(times.contains(before.getQueued().getSeconds())));
    }

    private void checkResults(CommittedChange change, Service before, Service job) {
        for (JobRun run : job.getSchedule().getRunsList()) {
            if (run.getState() == JobRun.State.RUNNING
                    || before.getSchedule().getRunsList().contains(run)) {
                continue;
            }
            List<Task> tasks = change.after().tasksOfService(job.getId()).stream()
                    .filter(task -> task.getJobIteration().getIndex() == run.getNumber())
                    .filter(task -> task.getDesiredState() != TaskState.REMOVE)
                    .toList();
            if (run.getState() == JobRun.State.SUCCEEDED || run.getState() == JobRun.State.FAILED) {
                require(
                        job,
                        isComplete(job, tasks) == (run.getState() == JobRun.State.SUCCEEDED),
                        "reports the wrong result " + run.getState());
            } else if (run.getState() == JobRun.State.TIMED_OUT) {
                long timeout = Long.parseLong(label(job, ".timeout").replace("s", ""));
                long took =
                        run.getFinishedAt().getSeconds() - run.getStartedAt().getSeconds();
                require(job, timeout > 0 && took >= timeout, "timed out early");
            }
        }
    }

    /** Returns whether the tasks of one iteration have completed all slots of a job. */
    static boolean isComplete(Service job, List<Task> tasks) {
        long used = tasks.stream()
                .map(task -> TaskPredicates.slot(job, task))
                .distinct()
                .count();
        long completed = tasks.stream()
                .filter(task -> TaskPredicates.is(task, TaskState.COMPLETE))
                .map(task -> TaskPredicates.slot(job, task))
                .distinct()
                .count();
        return completed == used
                && completed >= Math.max(1, job.getSpec().getReplicatedJob().getTotalCompletions());
    }

    private static boolean isKept(Service job, Task task) {
        return job.getSchedule().getRunsList().stream()
                .anyMatch(run -> run.getNumber() == task.getJobIteration().getIndex());
    }

    /**
     * Describes why a scheduled job has not converged, or returns null.
     *
     * @param pending whether one of its tasks is pending for a valid reason
     */
    public static @Nullable String missing(ClusterState state, Service job, boolean pending) {
        String name = TaskPredicates.name(job);
        boolean awaitsNode = job.getSpec().hasGlobalJob()
                && state.nodes().values().stream().noneMatch(node -> TaskPredicates.fits(node, job));
        boolean mayLast = (pending || awaitsNode) && label(job, ".timeout").equals("0");
        if (isFiring(job)) {
            return "job " + name + " has not caught up with its schedule";
        }
        if (!mayLast && (!isIdle(job) || job.getSchedule().hasQueued())) {
            return "job " + name + " has a run that does not end";
        }
        return state.tasksOfService(job.getId()).stream()
                        .anyMatch(task -> TaskPredicates.isTerminal(task) && !isKept(job, task))
                ? "job " + name + " keeps tasks beyond its history"
                : null;
    }

    private void require(Service job, boolean holds, String otherwise) {
        if (!holds) {
            throw verdict.violation(RULE, "job " + TaskPredicates.name(job) + " " + otherwise);
        }
    }
}
