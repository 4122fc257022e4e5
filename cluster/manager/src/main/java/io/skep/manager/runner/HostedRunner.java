package io.skep.manager.runner;

import io.skep.common.LeaderJob;
import io.skep.common.LeaderRunner;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.manager.ClusterAccess;
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadFactory;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Runs the jobs that one runner lists, and raises a node condition while they keep failing. Not thread-safe. */
final class HostedRunner<C> {
    private final LeaderRunner<C> runner;
    private final Function<ClusterAccess, C> adapter;
    private final NodeConditions conditions;
    private final InstantSource clock;
    private final ThreadFactory threads;

    /** A cancelled job stays until its thread has ended, so that its successor cannot overlap it. */
    private final Map<String, JobThread> jobs = new HashMap<>();

    /** The failures of the runner itself; null while it is stopped. */
    private @Nullable FailureStreak listing;

    private Instant nextListing = Instant.MIN;
    private boolean reported;

    HostedRunner(
            LeaderRunner<C> runner,
            Function<ClusterAccess, C> adapter,
            NodeConditions conditions,
            InstantSource clock,
            ThreadFactory threads) {
        this.runner = runner;
        this.adapter = adapter;
        this.conditions = conditions;
        this.clock = clock;
        this.threads = threads;
    }

    void check(@Nullable ClusterAccess cluster, boolean leads) {
        jobs.values().removeIf(JobThread::reap);
        if (cluster == null || !(leads || runner.runsOnFollowers())) {
            stop();
        } else if (!clock.instant().isBefore(nextListing)) {
            nextListing = clock.instant().plus(runner.period());
            serve(cluster);
        }
    }

    private void serve(ClusterAccess cluster) {
        if (listing == null) {
            listing = new FailureStreak(runner.purpose(), clock);
        }
        FailureStreak own = listing;
        try {
            reconcile(runner.jobs(adapter.apply(cluster)));
        } catch (RuntimeException e) {
            own.report("failed to start", e);
        }
        report(own.isPersistent() || jobs.values().stream().anyMatch(JobThread::keepsFailing));
    }

    private void reconcile(List<LeaderJob> wanted) {
        jobs.forEach((name, job) -> {
            if (wanted.stream().noneMatch(each -> each.name().equals(name))) {
                job.withdraw();
            }
        });
        for (LeaderJob job : wanted) {
            jobs.computeIfAbsent(job.name(), name -> new JobThread(name, clock, threads))
                    .start(job);
        }
    }

    void stop() {
        if (listing != null) {
            listing = null;
            nextListing = Instant.MIN;
            jobs.values().forEach(JobThread::cancel);
            report(false);
            runner.stopped();
        }
    }

    /** The cause is left to the log: it may change with each attempt, and name objects that only some users may see. */
    private void report(boolean failing) {
        if (failing && !reported) {
            conditions.raise(new NodeCondition(
                    NodeCondition.Type.BACKGROUND_WORK,
                    runner.purpose(),
                    "this manager's attempts to " + runner.purpose() + " keep failing",
                    "on that node, find the cause in the daemon's log\njournalctl -u skepd -p warning"));
        } else if (reported && !failing) {
            conditions.clear(NodeCondition.Type.BACKGROUND_WORK, runner.purpose());
        }
        reported = failing;
    }
}
