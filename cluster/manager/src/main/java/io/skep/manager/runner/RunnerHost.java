package io.skep.manager.runner;

import io.skep.common.LeaderRunner;
import io.skep.common.NodeConditions;
import io.skep.common.label.ShutdownRecord;
import io.skep.control.model.Shutdowns;
import io.skep.manager.ClusterAccess;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadFactory;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Starts the {@link LeaderRunner}s when this node becomes the leader, and stops them when it no longer leads or its
 * manager is replaced, as by {@code --force-new-cluster}. They also pause from a shutdown of the cluster until its
 * return, when they would only fail or raise alarms. It has no thread of its own. Thread-safe.
 */
public final class RunnerHost implements AutoCloseable {
    /** The time between calls of {@link #check}. */
    public static final Duration PERIOD = Duration.ofSeconds(1);

    private final Supplier<String> nodeId;
    private final NodeConditions conditions;
    private final InstantSource steadyClock;
    private final ThreadFactory threads;
    private final List<HostedRunner<?>> runners = new ArrayList<>();
    private @Nullable ClusterAccess served;
    private boolean closed;

    /** When a manager without a leader stops waiting for the end of a shutdown. */
    private @Nullable Instant pausedUntil;

    public RunnerHost(
            Supplier<String> nodeId, NodeConditions conditions, InstantSource steadyClock, ThreadFactory threads) {
        this.nodeId = nodeId;
        this.conditions = conditions;
        this.steadyClock = steadyClock;
        this.threads = threads;
    }

    public void add(LeaderRunner<ClusterAccess> runner) {
        add(runner, Function.identity());
    }

    /** Adds a runner that has its own interface to the cluster. */
    public synchronized <C> void add(LeaderRunner<C> runner, Function<ClusterAccess, C> adapter) {
        runners.add(new HostedRunner<>(runner, adapter, conditions, steadyClock, threads));
    }

    /**
     * Starts and stops jobs. Does not block.
     *
     * @param cluster null unless this node is a manager
     */
    public synchronized void check(@Nullable ClusterAccess cluster) {
        ClusterAccess current = closed || (cluster != null && pausesForShutdown(cluster)) ? null : cluster;
        if (!Objects.equals(current, served)) {
            runners.forEach(HostedRunner::stop);
            served = current;
        }
        boolean leads = current != null && !current.isCatchingUp() && leads(current);
        for (HostedRunner<?> runner : runners) {
            runner.check(current, leads);
        }
    }

    /** Only a leader ends a shutdown, but a quorum that does not return must still be reported. */
    private boolean pausesForShutdown(ClusterAccess cluster) {
        if (Shutdowns.current(cluster.localState()) == null) {
            pausedUntil = null;
            return false;
        }
        Instant now = steadyClock.instant();
        if (pausedUntil == null || cluster.members().stream().anyMatch(member -> member.leader())) {
            pausedUntil = now.plus(ShutdownRecord.Phase.STARTING.limit());
        }
        return now.isBefore(pausedUntil);
    }

    private boolean leads(ClusterAccess cluster) {
        return cluster.members().stream()
                .anyMatch(member -> member.leader() && member.nodeId().equals(nodeId.get()));
    }

    /** Interrupts all jobs, without waiting for them. */
    @Override
    public synchronized void close() {
        closed = true;
        check(null);
    }
}
