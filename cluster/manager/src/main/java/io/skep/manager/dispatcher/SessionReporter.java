package io.skep.manager.dispatcher;

import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.Causes;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.wire.Command;
import io.skep.wire.ReportSessions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the nodes with a live session on this manager to the leader: twice per heartbeat period, clamped to an
 * interval of 1 to 2.5 s, and immediately when a node is lost. The leader considers a node lost after three heartbeat
 * periods without a report. At most one report is in flight.
 */
public final class SessionReporter implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SessionReporter.class);
    private static final Duration INTERVAL_MIN = Duration.ofSeconds(1);
    private static final Duration INTERVAL_MAX = Duration.ofMillis(2500);

    private final ManagerEnvironment ports;
    private final CommandRouter router;
    private final Supplier<Collection<String>> liveNodes;
    private final Supplier<Duration> heartbeatPeriod;
    private final Runnable onUnheard;

    /** The lost nodes, and whether each one's daemon has exited on a host that is up. */
    private Map<String, Boolean> lost = new LinkedHashMap<>();

    private @Nullable ScheduledFuture<?> alarm;
    private boolean reporting;
    private boolean closed;

    /**
     * Creates the reporter.
     *
     * @param onUnheard called if no leader accepted a report in time, by when the nodes count as lost
     */
    public SessionReporter(
            ManagerEnvironment ports,
            CommandRouter router,
            Supplier<Collection<String>> liveNodes,
            Supplier<Duration> heartbeatPeriod,
            Runnable onUnheard) {
        this.ports = ports;
        this.router = router;
        this.liveNodes = liveNodes;
        this.heartbeatPeriod = heartbeatPeriod;
        this.onUnheard = onUnheard;
    }

    public void start() {
        Duration interval = interval();
        synchronized (this) {
            scheduleReport(interval);
        }
    }

    /** Reports at once that a node stopped sending heartbeats. */
    public synchronized void reportLost(String nodeId, boolean exited) {
        lost.put(nodeId, exited);
        if (!reporting) {
            scheduleReport(Duration.ZERO);
        }
    }

    /** Reschedules the next report. Called under the lock. */
    private void scheduleReport(Duration delay) {
        if (closed) {
            return;
        }
        if (alarm != null) {
            alarm.cancel(false);
        }
        try {
            alarm = ports.executor().schedule(this::report, delay.toNanos(), TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("dispatcher: stopping, session report not scheduled");
        }
    }

    private Duration interval() {
        Duration half = heartbeatPeriod.get().dividedBy(2);
        Duration atLeast = half.compareTo(INTERVAL_MIN) < 0 ? INTERVAL_MIN : half;
        return atLeast.compareTo(INTERVAL_MAX) > 0 ? INTERVAL_MAX : atLeast;
    }

    private void report() {
        Map<String, Boolean> gone;
        synchronized (this) {
            if (closed || reporting) {
                return;
            }
            reporting = true;
            gone = lost;
            lost = new LinkedHashMap<>();
        }
        List<String> live = new ArrayList<>(liveNodes.get());
        // A node that has reconnected meanwhile is not lost.
        live.forEach(gone::remove);
        var _ = router.execute(Command.newBuilder()
                        .setRequestId(ports.ids().nextId())
                        .setReportSessions(ReportSessions.newBuilder()
                                .setManagerId(ports.consensus().selfId())
                                .addAllNodeIds(live)
                                .addAllLostNodeIds(gone.keySet())
                                .addAllExitedNodeIds(gone.keySet().stream()
                                        .filter(id -> gone.getOrDefault(id, false))
                                        .toList()))
                        .build())
                .whenComplete((executed, failure) -> reported(gone, failure));
    }

    private void reported(Map<String, Boolean> gone, @Nullable Throwable failure) {
        if (failure != null) {

            LOG.debug("dispatcher: failed to report sessions to the leader, retrying: {}", Causes.message(failure));
            onUnheard.run();
        }
        Duration interval = interval();
        synchronized (this) {
            reporting = false;
            if (failure != null) {
                gone.forEach(lost::putIfAbsent);
            }
            scheduleReport(failure == null && !lost.isEmpty() ? Duration.ZERO : interval);
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        if (alarm != null) {
            alarm.cancel(false);
        }
    }
}
