package io.skep.node;

import io.skep.control.model.CommandException;
import io.skep.manager.Manager;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.UpdateNodeRequest;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Demotes a manager that is leaving the swarm, so that it no longer counts towards the Raft quorum. */
final class QuorumDeparture {
    private static final Logger LOG = LoggerFactory.getLogger(QuorumDeparture.class);
    private static final Duration LEAVE_TIMEOUT = Duration.ofSeconds(10);
    private static final int LEAVE_TRIES_MAX = 5;

    private final Manager manager;
    private final String nodeId;
    private final NodeThreads threads;

    QuorumDeparture(Manager manager, String nodeId, NodeThreads threads) {
        this.manager = manager;
        this.nodeId = nodeId;
        this.threads = threads;
    }

    /** Removes this manager from the Raft cluster, best effort; never throws. */
    void run() {
        if (manager.members().size() < 2) {
            return;
        }
        CompletableFuture<Void> left = new CompletableFuture<>();
        Thread thread = Thread.ofVirtual().name("node-leave").start(() -> {
            try {
                manager.reportOwnNodeDown();
                demote();
                left.complete(null);
            } catch (CommandException e) {
                left.completeExceptionally(e);
            }
        });
        try {
            left.get(LEAVE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            awaitRemoval();
        } catch (ExecutionException e) {
            LOG.warn("swarm: failed to demote this manager before leaving", e.getCause());
        } catch (TimeoutException e) {
            thread.interrupt();
            LOG.warn(
                    "swarm: timed out demoting this manager before leaving; demote it on another manager node.id={}",
                    nodeId);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void demote() {
        for (int attempt = 1; ; attempt++) {
            Node self = manager.read().nodes().get(nodeId);
            if (self == null) {
                return;
            }
            NodeSpec spec =
                    self.getSpec().toBuilder().setDesiredRole(NodeRole.WORKER).build();
            try {
                manager.execute(Command.newBuilder()
                        .setRequestId(UUID.randomUUID().toString())
                        .setUpdateNode(UpdateNodeRequest.newBuilder()
                                .setNodeId(self.getId())
                                .setNodeVersion(self.getMeta().getVersion())
                                .setSpec(spec))
                        .build());
                return;
            } catch (CommandException e) {
                // The agent has just disconnected, so the node object may change between the read and the update.
                if (attempt == LEAVE_TRIES_MAX || e.code() != CommandException.Code.UNKNOWN) {
                    throw e;
                }
            }
        }
    }

    private void awaitRemoval() throws InterruptedException {
        long end = System.nanoTime() + LEAVE_TIMEOUT.toNanos();
        while (System.nanoTime() < end) {
            if (manager.members().stream().noneMatch(member -> member.nodeId().equals(nodeId))) {
                return;
            }
            if (threads.awaitStop(Duration.ofMillis(50))) {
                return;
            }
        }
    }
}
