package io.skep.control.service.orchestrator;

import io.skep.common.text.HumanDuration;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.model.Loop;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.Rehearsal;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.HandledTimes;
import io.skep.control.service.job.JobRuns;
import io.skep.control.service.job.JobSchedule;
import io.skep.control.service.job.RunProgress;
import io.skep.control.service.job.Timetable;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.JobRun;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import org.jspecify.annotations.Nullable;

/**
 * Starts the runs of scheduled jobs, and records how they end.
 *
 * <p>Only the latest scheduled time that has passed can fire, so downtime or a clock jump causes one run. That time is
 * marked as handled in the transaction that starts the run, so no leader fires it again. Schedules follow the wall
 * clock; timeouts follow the time of the step, which never goes back.
 */
public final class ScheduleSupervisor implements Loop {
    /** Bounds the delay after the wall clock is set. */
    private static final Duration SLEEP_MAX = Duration.ofSeconds(10);

    private static final Duration RECHECK = Duration.ofSeconds(1);

    /** Longer than an election, so that a new leader still starts the run. */
    private static final Duration MISSED_AFTER = Duration.ofMinutes(1);

    private final NodeLiveness liveness;
    private final SequencedSet<String> toCheck = new LinkedHashSet<>();
    /** The next scheduled time of each job, by the wall clock. */
    private final Deadlines scheduled = new Deadlines();

    private final Deadlines timeouts = new Deadlines();
    private Instant wallClock = Instant.EPOCH;
    private Instant lastAct = Instant.EPOCH;

    public ScheduleSupervisor(ClusterState state, NodeLiveness liveness) {
        this.liveness = liveness;
        state.services().values().stream().filter(Service::hasSchedule).forEach(job -> toCheck.add(job.getId()));
    }

    @Override
    public void setWallClock(Instant time) {
        if (time.isBefore(wallClock)) {
            scheduled.takeDue(Instant.MAX, toCheck);
        }
        wallClock = time;
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Service> service = event.as(Kind.SERVICE);
        if (service != null && (service.object().hasSchedule() || scheduled.contains(service.id()))) {
            toCheck.add(service.id());
        }
        if (event.after() instanceof StackUpdate update
                && (update.hasFinishedAt() || update.getPhase() == StackUpdate.Phase.WAITING)) {
            StackUpdates.services(state, update.getStack()).stream()
                    .filter(Service::hasSchedule)
                    .forEach(job -> toCheck.add(job.getId()));
        }
        Event<Task> task = event.as(Kind.TASK);
        if (task != null
                && scheduled.contains(task.object().getServiceId())
                && (TaskStates.isTerminal(task.object()) || !TaskStates.isDesired(task.object()))) {
            toCheck.add(task.object().getServiceId());
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        lastAct = now;
        scheduled.takeDue(wallClock, toCheck);
        timeouts.takeDue(now, toCheck);
        while (!toCheck.isEmpty() && !transaction.isFull()) {
            String id = toCheck.removeFirst();
            scheduled.remove(id);
            timeouts.remove(id);
            Service job = transaction.state().services().get(id);
            JobSchedule schedule = job == null ? null : JobSchedule.of(job);
            if (job != null && schedule != null) {
                check(transaction, now, job, schedule);
            }
        }
    }

    private void check(Transaction transaction, Instant now, Service job, JobSchedule schedule) {
        Service.Builder changed = job.toBuilder();
        JobRun run = JobRuns.inProgress(job.getSchedule());
        if (run != null) {
            RunProgress progress = RunProgress.of(transaction.state(), job);
            if (progress.state() != JobRun.State.RUNNING) {
                JobRuns.finish(changed, progress.state(), progress.error(), now);
            } else if (schedule.timeout().isPositive()) {
                enforceTimeout(changed, run, schedule.timeout(), now);
            }
        }
        boolean deferred = StackUpdates.defersRuns(transaction.state(), job);
        Timetable cron = schedule.cron();
        if (cron == null) {
            // The entry never becomes due, and lets the job's tasks be observed.
            scheduled.put(job.getId(), Instant.MAX);
        } else if (JobSchedule.isSuspended(job) || Rehearsal.isActive(transaction.state())) {
            // Without handled times, the times that pass meanwhile do not count as missed when it resumes.
            changed.getScheduleBuilder().clearHandled().clearQueued();
            scheduled.put(job.getId(), cron.next(wallClock));
        } else if (deferred) {
            scheduled.put(job.getId(), cron.next(wallClock));
        } else {
            scheduled.put(job.getId(), fireIfDue(transaction.state(), now, changed, schedule, cron));
        }
        if (!deferred && changed.getSchedule().hasQueued() && JobRuns.inProgress(changed.getSchedule()) == null) {
            JobRuns.start(changed, changed.getSchedule().getQueued(), now);
            changed.getScheduleBuilder().clearQueued();
        }
        if (!changed.getSchedule().equals(job.getSchedule())) {
            transaction.put(Kind.SERVICE, changed.build());
        }
    }

    private void enforceTimeout(Service.Builder job, JobRun run, Duration timeout, Instant now) {
        Instant end = ProtoTimes.instant(run.getStartedAt()).plus(timeout);
        if (end.isAfter(now)) {
            timeouts.put(job.getId(), end);
        } else {
            JobRuns.finish(job, JobRun.State.TIMED_OUT, "it did not finish in " + HumanDuration.format(timeout), now);
        }
    }

    /** Handles the latest scheduled time, and returns the wall clock time of the next check. */
    private Instant fireIfDue(
            ClusterState state, Instant now, Service.Builder job, JobSchedule schedule, Timetable cron) {
        HandledTimes handled = new HandledTimes(cron, job.getSchedule().getHandledList());
        Instant time = cron.latest(wallClock);
        if (handled.contains(time)) {
            return handled.next(wallClock);
        }
        boolean dropped = schedule.skipsMissed() && wallClock.isAfter(time.plus(MISSED_AFTER));
        if (handled.startBefore(time) && !dropped) {
            boolean running = JobRuns.inProgress(job.getSchedule()) != null;
            if (!running || schedule.overlap() == JobSchedule.Overlap.REPLACE) {
                JobRuns.start(job, ProtoTimes.timestamp(time), now);
                job.getScheduleBuilder().clearQueued();
            } else if (schedule.overlap() == JobSchedule.Overlap.QUEUE
                    && !job.getSchedule().hasQueued()) {
                job.getScheduleBuilder().setQueued(ProtoTimes.timestamp(time));
            } else if (isRunConfirmed(state, now, job.build())) {
                JobRuns.skip(job);
            } else {
                return wallClock.plus(RECHECK);
            }
        }
        job.getScheduleBuilder().clearHandled().addAllHandled(handled.with(time));
        return handled.next(wallClock);
    }

    /** A run that died in a power cut must not make the job skip the time that it missed since. */
    private boolean isRunConfirmed(ClusterState state, Instant now, Service job) {
        return RunProgress.tasks(state, job).stream()
                .filter(task -> TaskStates.isDesired(task) && !TaskStates.isStopped(state, task))
                .allMatch(task -> liveness.isStatusCurrent(state, task, now));
    }

    @Override
    public @Nullable Instant nextWake() {
        Instant next = scheduled.earliest();
        if (next == null) {
            return null;
        }
        Instant wake = next.isAfter(wallClock.plus(SLEEP_MAX))
                ? lastAct.plus(SLEEP_MAX)
                : lastAct.plus(Duration.between(wallClock, next));
        Instant timeout = timeouts.earliest();
        return timeout != null && timeout.isBefore(wake) ? timeout : wake;
    }
}
