package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.Times;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.HumanDuration;
import io.skep.control.service.job.HandledTimes;
import io.skep.control.service.job.JobSchedule;
import io.skep.control.service.job.Timetable;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.JobRun;
import io.skep.wire.Service;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/** Explains the runs of a scheduled job. */
final class ScheduleExplainer {
    private ScheduleExplainer() {}

    /** Returns the last and the next run in one line. */
    static String summary(Service job, Instant now) {
        List<JobRun> runs = job.getSchedule().getRunsList();
        String last = runs.isEmpty() ? "has not run yet" : describe(runs.getLast(), now);
        JobSchedule schedule = JobSchedule.of(job);
        if (schedule == null) {
            return last + "; this manager cannot read its schedule";
        }
        if (JobSchedule.isSuspended(job)) {
            return last + "; suspended, because it has 0 replicas";
        }
        Timetable cron = schedule.cron();
        if (cron == null) {
            return last + "; runs only on request: skep job run " + DisplayFormat.serviceName(job);
        }
        Instant next = new HandledTimes(cron, job.getSchedule().getHandledList()).next(now);
        return last + "; next run in " + HumanDuration.format(Duration.between(now, next)) + ", at "
                + Times.format(next);
    }

    static String describe(JobRun run, Instant now) {
        String ago = HumanDuration.format(
                Duration.between(Times.of(run.hasFinishedAt() ? run.getFinishedAt() : run.getStartedAt()), now));
        return "run " + run.getNumber()
                + switch (run.getState()) {
                    case RUNNING -> " has been in progress for " + ago;
                    case SUCCEEDED -> " succeeded " + ago + " ago";
                    case TIMED_OUT -> " timed out " + ago + " ago";
                    case FAILED, REPLACED, UNRECOGNIZED -> " failed " + ago + " ago";
                };
    }

    static void add(Service service, Instant now, FindingCollector findings) {
        String name = DisplayFormat.serviceName(service);
        JobSchedule schedule = JobSchedule.of(service);
        if (schedule == null) {
            if (!service.hasSchedule() && service.getSpec().getAnnotations().containsLabels(SkepLabel.SCHEDULE.key())) {
                findings.add(
                        name,
                        StartExplainer.storedEarlier(
                                FindingCode.SCHEDULE_LABEL_INACTIVE, SkepLabel.SCHEDULE.key(), name));
            }
            return;
        }
        Timetable cron = schedule.cron();
        if (cron != null
                && new HandledTimes(cron, service.getSchedule().getHandledList())
                        .contains(cron.next(now.plusSeconds(1)))) {
            findings.add(
                    name,
                    Finding.of(
                            FindingCode.JOB_TIME_ALREADY_FIRED,
                            "its next scheduled time has already fired, because a manager's clock is or was wrong",
                            new Hint("check the clocks of the managers", "timedatectl")));
        }
        if (service.getSchedule().getRunsCount() > 0) {
            addLastRun(name, service.getSchedule().getRunsList().getLast(), findings);
        }
    }

    private static void addLastRun(String name, JobRun run, FindingCollector findings) {
        Hint logs = new Hint("check its logs", "skep job logs " + name);
        Hint timeout = new Hint(
                "set how long a run may take",
                "skep service update --label-add " + SkepLabel.SCHEDULE_TIMEOUT.key() + "=DURATION " + name);
        if (run.getState() == JobRun.State.TIMED_OUT) {
            findings.add(
                    name,
                    Finding.of(
                            FindingCode.JOB_RUN_TIMED_OUT,
                            "its last run was stopped: " + run.getError(),
                            logs,
                            timeout));
        } else if (run.getState() == JobRun.State.FAILED) {
            findings.add(
                    name,
                    Finding.of(
                            FindingCode.JOB_RUN_FAILED,
                            "its last run failed: " + run.getError(),
                            logs,
                            new Hint("run it again now", "skep job run " + name)));
        } else if (run.getState() == JobRun.State.RUNNING && run.getSkipped() > 0) {
            findings.add(
                    name,
                    Finding.of(
                            FindingCode.JOB_RUNS_SKIPPED,
                            "scheduled times skipped because this run is still in progress: " + run.getSkipped(),
                            logs,
                            timeout));
        }
    }
}
