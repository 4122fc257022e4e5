package io.skep.manager.dispatcher;

import io.grpc.Status;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.wire.Command;
import io.skep.wire.ReportTaskStatus;
import io.skep.wire.ReportTaskStatus.NodeReport;
import io.skep.wire.TaskStatus;
import io.skep.wire.UpdateTaskStatusRequest;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Batches the task status updates of all nodes and forwards them to the leader.
 *
 * <p>The updates of 100 ms, up to {@value #BATCH_MAX} statuses, form one command, and only one command is in flight.
 * Updates therefore stay in order, and the leader handles many nodes in one step. Only the latest queued status of a
 * task is kept. Updates are acknowledged immediately; if a batch is lost, the affected sessions are closed and their
 * agents resend everything.
 *
 * <p>At most {@value #WAITING_MAX} statuses are queued, or one update of any size. Further updates are acknowledged in
 * order as space becomes available, or rejected after {@link #BACKPRESSURE_TIMEOUT}; an agent waits for the response
 * before it sends more. One lock guards all state, and is not held while sending a command or a response.
 */
public final class StatusReports {
    private static final Logger LOG = LoggerFactory.getLogger(StatusReports.class);
    private static final int WAITING_MAX = 10_000;
    private static final int BATCH_MAX = 1_000;
    private static final Duration BATCH = Duration.ofMillis(100);
    private static final Duration BACKPRESSURE_TIMEOUT = Duration.ofSeconds(4);
    private static final CompletableFuture<Void> TAKEN = CompletableFuture.completedFuture(null);

    private record BlockedUpdate(
            NodeSession session,
            List<UpdateTaskStatusRequest.TaskStatusUpdate> updates,
            long deadline,
            CompletableFuture<Void> taken) {}

    private final ManagerEnvironment ports;
    private final CommandRouter router;
    private final BiConsumer<NodeSession, Status> drop;
    private final CoalescingTask pump;
    private final Map<NodeSession, Map<String, TaskStatus>> reports = new LinkedHashMap<>();
    private final ArrayDeque<BlockedUpdate> offers = new ArrayDeque<>();
    private int waiting;
    private boolean sending;
    private boolean expiring;

    public StatusReports(ManagerEnvironment ports, CommandRouter router, BiConsumer<NodeSession, Status> drop) {
        this.ports = ports;
        this.router = router;
        this.drop = drop;
        this.pump = new CoalescingTask(ports, BATCH, this::send);
    }

    /** Queues a node's status updates. Completes once they are queued, or fails with the gRPC status for the node. */
    synchronized CompletableFuture<Void> add(
            NodeSession session, List<UpdateTaskStatusRequest.TaskStatusUpdate> updates) {
        if (offers.isEmpty() && fits(updates)) {
            take(session, updates);
            return TAKEN;
        }
        BlockedUpdate offer = new BlockedUpdate(
                session,
                updates,
                ports.ticker().nanoTime() + BACKPRESSURE_TIMEOUT.toNanos(),
                new CompletableFuture<>());
        offers.add(offer);
        if (!expiring) {
            expireAt(offer.deadline());
        }
        return offer.taken();
    }

    private boolean fits(List<UpdateTaskStatusRequest.TaskStatusUpdate> updates) {
        return waiting == 0 || waiting + updates.size() <= WAITING_MAX;
    }

    private void take(NodeSession session, List<UpdateTaskStatusRequest.TaskStatusUpdate> updates) {
        for (UpdateTaskStatusRequest.TaskStatusUpdate update : updates) {
            if (update.hasStatus()
                    && reports.computeIfAbsent(session, key -> new LinkedHashMap<>())
                                    .put(update.getTaskId(), update.getStatus())
                            == null) {
                waiting++;
            }
        }
        if (!sending && !reports.isEmpty()) {
            pump.wake();
        }
    }

    private void expireAt(long deadline) {
        expiring = true;
        try {
            long delay = deadline - ports.ticker().nanoTime();
            var _ = ports.executor().schedule(this::expire, delay, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("dispatcher: stopping, status update timeout not scheduled");
        }
    }

    private void expire() {
        List<BlockedUpdate> expired = new ArrayList<>();
        synchronized (this) {
            expiring = false;
            long now = ports.ticker().nanoTime();
            while (!offers.isEmpty() && offers.getFirst().deadline() - now <= 0) {
                expired.add(offers.removeFirst());
            }
            if (!offers.isEmpty()) {
                expireAt(offers.getFirst().deadline());
            }
        }
        for (BlockedUpdate offer : expired) {
            offer.taken()
                    .completeExceptionally(Status.RESOURCE_EXHAUSTED
                            .withDescription("too many task status updates are queued for the leader")
                            .asRuntimeException());
        }
    }

    private void send() {
        List<NodeSession> sessions = new ArrayList<>();
        int count = 0;
        ReportTaskStatus.Builder report =
                ReportTaskStatus.newBuilder().setManagerId(ports.consensus().selfId());
        synchronized (this) {
            if (sending || reports.isEmpty()) {
                return;
            }
            sending = true;
            var all = reports.entrySet().iterator();
            while (all.hasNext() && count < BATCH_MAX) {
                Map.Entry<NodeSession, Map<String, TaskStatus>> each = all.next();
                NodeReport.Builder node =
                        report.addNodesBuilder().setNodeId(each.getKey().nodeId());
                each.getValue()
                        .forEach((taskId, status) ->
                                node.addUpdatesBuilder().setTaskId(taskId).setStatus(status));
                sessions.add(each.getKey());
                count += each.getValue().size();
                all.remove();
            }
        }
        int sent = count;
        var _ = router.execute(Command.newBuilder()
                        .setRequestId(ports.ids().nextId())
                        .setReportTaskStatus(report)
                        .build())
                .whenComplete((executed, failure) -> sent(sessions, sent, failure));
    }

    private void sent(List<NodeSession> sessions, int count, @Nullable Throwable failure) {
        List<BlockedUpdate> taken = new ArrayList<>();
        synchronized (this) {
            waiting -= count;
            sending = false;
            while (!offers.isEmpty() && fits(offers.getFirst().updates())) {
                BlockedUpdate offer = offers.removeFirst();
                take(offer.session(), offer.updates());
                taken.add(offer);
            }
            if (count >= BATCH_MAX) {
                pump.wakeNow();
            } else if (!reports.isEmpty()) {
                pump.wake();
            }
        }
        taken.forEach(offer -> offer.taken().complete(null));
        if (failure != null) {
            LOG.info(
                    "dispatcher: failed to forward task status updates of {} nodes, closing their sessions so that they"
                            + " resend: {}",
                    sessions.size(),
                    AsyncResponses.status(failure).getMessage());
            Status status = Status.ABORTED.withDescription("node must disconnect");
            sessions.forEach(session -> drop.accept(session, status));
        }
    }
}
