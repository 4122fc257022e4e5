package io.skep.task;

import io.grpc.StatusRuntimeException;
import io.skep.agent.transport.ManagerConnector;
import io.skep.agent.transport.ManagerTransport;
import io.skep.wire.ListStandbyTasksRequest;
import io.skep.wire.StandbyCheck;
import io.skep.wire.StandbyDuty;
import io.skep.wire.StandbyTask;
import io.skep.wire.StandbyTasksGrpc;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps checking that this node could start the tasks of its standby duties. It has a thread only while it has duties.
 * Thread-safe.
 */
final class StandbyChecker {
    private static final Logger LOG = LoggerFactory.getLogger(StandbyChecker.class);
    private static final Duration PERIOD = Duration.ofSeconds(10);
    /** Keeps the load of a node with many duties constant. */
    private static final Duration PERIOD_PER_DUTY = Duration.ofMillis(250);
    /** Collects the results of several downloads, because each report is a Raft write. */
    private static final Duration PAUSE_MIN = Duration.ofSeconds(1);

    private static final Duration CALL_TIMEOUT = Duration.ofSeconds(10);
    private static final int DOWNLOADS_MAX = 2;

    private final EngineExecutor executor;
    private final Supplier<@Nullable ManagerConnector> managers;
    private final Semaphore news = new Semaphore(0);
    private final Semaphore downloads = new Semaphore(DOWNLOADS_MAX, true);
    private volatile List<StandbyDuty> duties = List.of();
    private volatile List<StandbyCheck> checks = List.of();
    private volatile Runnable listener = () -> {};
    private boolean running;

    StandbyChecker(EngineExecutor executor, Supplier<@Nullable ManagerConnector> managers) {
        this.executor = executor;
        this.managers = managers;
    }

    List<StandbyCheck> checks() {
        return checks;
    }

    void setListener(Runnable changed) {
        listener = changed;
    }

    synchronized void setDuties(List<StandbyDuty> next) {
        if (!next.equals(duties)) {
            duties = next;
            news.release();
            if (!running) {
                running = true;
                Thread.ofVirtual().name("standby-checks").start(this::run);
            }
        }
    }

    private synchronized boolean continues(boolean hasProbes) {
        running = hasProbes || !duties.isEmpty();
        return running;
    }

    private void run() {
        Map<String, StandbyProbe> probes = new TreeMap<>();
        try {
            while (continues(!probes.isEmpty())) {
                news.drainPermits();
                boolean complete = follow(probes, duties);
                List<StandbyCheck> found = new ArrayList<>();
                for (StandbyProbe probe : probes.values()) {
                    Optional.ofNullable(probe.check()).ifPresent(found::add);
                }
                if (!found.equals(checks)) {
                    checks = List.copyOf(found);
                    listener.run();
                }
                Thread.sleep(PAUSE_MIN);

                Duration period = Collections.max(List.of(PERIOD, PERIOD_PER_DUTY.multipliedBy(probes.size())));
                var _ = news.tryAcquire((complete ? period : PAUSE_MIN).toMillis(), TimeUnit.MILLISECONDS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Gives each duty a probe, and returns whether that has succeeded. */
    private boolean follow(Map<String, StandbyProbe> probes, List<StandbyDuty> wanted) {
        Map<String, StandbyProbe> former = new HashMap<>(probes);
        probes.clear();
        for (StandbyDuty duty : wanted) {
            StandbyProbe probe = former.get(duty.getServiceId());
            if (probe != null && probe.continueWith(duty)) {
                probes.put(duty.getServiceId(), probe);
                former.remove(duty.getServiceId());
            }
        }
        former.values().forEach(StandbyProbe::cancel);
        for (StandbyTask task : probes.size() < wanted.size() ? listTasks() : List.<StandbyTask>of()) {
            if (wanted.contains(task.getDuty())) {
                probes.computeIfAbsent(
                        task.getDuty().getServiceId(), _ -> new StandbyProbe(executor, task, downloads, news::release));
            }
        }
        return probes.size() == wanted.size();
    }

    private List<StandbyTask> listTasks() {
        ManagerConnector connector = managers.get();
        if (connector == null) {
            return List.of();
        }
        try {
            ManagerTransport.Connection connection = connector.openCurrent();
            try {
                return StandbyTasksGrpc.newBlockingStub(connection.channel())
                        .withDeadlineAfter(CALL_TIMEOUT)
                        .list(ListStandbyTasksRequest.getDefaultInstance())
                        .getTasksList();
            } finally {
                connection.close();
            }
        } catch (IOException | StatusRuntimeException e) {
            LOG.debug("standby: failed to list the tasks to check: {}", e.getMessage());
            return List.of();
        }
    }
}
