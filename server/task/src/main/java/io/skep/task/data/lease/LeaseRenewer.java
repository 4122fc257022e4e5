package io.skep.task.data.lease;

import io.skep.agent.transport.ManagerConnector;
import io.skep.common.volume.SharedVolumeTerms;
import io.skep.engine.volume.WriterFence;
import io.skep.engine.volume.WriterFences;
import io.skep.wire.RenewLeasesRequest;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Renews the leases of this node's writers of shared volumes, in one request, and restarts their watchdogs. It needs
 * neither the engine nor a dispatcher session, so a restarted daemon renews as early as it can.
 *
 * <p>Thread-safe. Its thread runs only while there are writers.
 */
final class LeaseRenewer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LeaseRenewer.class);
    private static final Duration PERIOD = Duration.ofSeconds(2);
    private static final Duration RETRY = Duration.ofMillis(500);

    private final WriterFences fences;

    /** Keeps an old grant from being applied after a newer denial. */
    private final ReentrantLock requests = new ReentrantLock(true);

    private final LeaseClient managers = new LeaseClient();
    private @Nullable Thread thread;
    private boolean closed;

    LeaseRenewer(WriterFences fences) {
        this.fences = fences;
    }

    void setManagers(ManagerConnector connector) {
        managers.setManagers(connector);
    }

    /** Starts renewing the leases of the active fences. */
    synchronized void wake() {
        if (thread == null && !closed && !active().isEmpty()) {
            // A platform thread, so that file access that blocks the virtual threads' carriers does not cost a lease.
            thread = Thread.ofPlatform().daemon().name("volume-leases").start(this::run);
        }
    }

    private Map<String, WriterFence> active() {
        Map<String, WriterFence> all = fences.all();
        all.values().removeIf(fence -> !fence.isActive());
        return all;
    }

    private synchronized Map<String, WriterFence> activeOrStop() {
        Map<String, WriterFence> active = closed ? Map.of() : active();
        if (active.isEmpty()) {
            thread = null;
        }
        return active;
    }

    private void run() {
        boolean failing = false;
        try {
            for (Map<String, WriterFence> active = activeOrStop(); !active.isEmpty(); active = activeOrStop()) {
                try {
                    var _ = renew(active);
                    failing = false;
                } catch (IOException e) {
                    if (!failing && managers.knowsManagers()) {
                        LOG.warn("shared volumes: failed to renew leases, retrying: {}", e.getMessage());
                        failing = true;
                    }
                }
                active.forEach(LeaseRenewer::ensureWatchdog);
                Thread.sleep(failing || !managers.knowsManagers() ? RETRY : PERIOD);
            }
        } catch (InterruptedException e) {
            LOG.debug("shared volumes: stopped renewing leases");
        } finally {
            managers.disconnect();
        }
    }

    private static void ensureWatchdog(String taskId, WriterFence fence) {
        try {
            fence.ensureWatchdog();
        } catch (IOException e) {
            LOG.error("shared volumes: killed task {}: {}", taskId, e.getMessage());
        }
    }

    /**
     * Asks a manager for leases, and extends or revokes each.
     *
     * @return the IDs of the tasks that got one
     */
    List<String> renew(Map<String, WriterFence> byTask) throws IOException {
        requests.lock();
        try {
            // Computed before the request, so that network delay cannot lengthen the lease.
            long end = WriterFence.uptimeSeconds() + SharedVolumeTerms.LEASE.toSeconds();
            List<String> granted = managers.renew(RenewLeasesRequest.newBuilder()
                            .addAllTaskIds(byTask.keySet())
                            .build())
                    .getGrantedTaskIdsList();
            byTask.forEach((taskId, fence) -> apply(taskId, fence, granted.contains(taskId), end));
            return granted;
        } finally {
            requests.unlock();
        }
    }

    private static void apply(String taskId, WriterFence fence, boolean granted, long end) {
        try {
            if (granted) {
                fence.extend(end);
            } else {
                fence.revoke();
            }
        } catch (IOException e) {
            LOG.warn("shared volumes: failed to store the lease of task {}: {}", taskId, e.toString());
        }
    }

    /** Stops renewing. The writers run until their leases expire, unless the next daemon renews them. */
    @Override
    public synchronized void close() {
        closed = true;
        if (thread != null) {
            thread.interrupt();
        }
    }
}
