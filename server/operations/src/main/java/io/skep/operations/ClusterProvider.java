package io.skep.operations;

import io.skep.apitypes.ApiException;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import java.time.Duration;
import java.util.UUID;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Provides endpoints with cluster access, or fails with 503 and the reason if this node is not a running manager. */
public final class ClusterProvider {
    /** How long a request waits for a starting manager before it fails. */
    private static final Duration START_TIMEOUT = Duration.ofSeconds(10);

    private final SwarmNode node;

    public ClusterProvider(SwarmNode node) {
        this.node = node;
    }

    /**
     * Returns the cluster. Waits up to {@link #START_TIMEOUT}, so that clients do not notice a restart.
     *
     * @throws ApiException 503 if this node is not a running manager
     */
    public ClusterAccess cluster() {
        ClusterAccess cluster = await();
        if (cluster != null) {
            return cluster;
        }
        SwarmNode.Status status = node.status();
        throw new ApiException(
                503,
                switch (status.state()) {
                    case LOCKED ->
                        "Swarm is encrypted and needs to be unlocked before it can be used. Please use \"docker swarm"
                                + " unlock\" to unlock it.";
                    case INACTIVE ->
                        "This node is not a swarm manager. Use \"docker swarm init\" or \"docker swarm join\" to"
                                + " connect this node to swarm and try again.";
                    case ERROR ->
                        "This node is not a swarm manager. Swarm mode stopped with an error: " + status.error();
                    case PENDING -> preparing();
                    case ACTIVE ->
                        status.controlAvailable()
                                ? preparing()
                                : "This node is not a swarm manager. Worker nodes can't be used to view or modify"
                                        + " cluster state. Please run this command on a manager node or promote the"
                                        + " current node to a manager.";
                });
    }

    private @Nullable ClusterAccess await() {
        try {
            return node.awaitCluster(START_TIMEOUT);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new ApiException(503, "the daemon is shutting down");
        }
    }

    private static String preparing() {
        return "This node is not a swarm manager. Manager is being prepared or has trouble connecting to the cluster.";
    }

    /** Returns the cluster, or null if this node is not a running manager. */
    @Nullable
    public ClusterAccess clusterOrNull() {
        return node.cluster();
    }

    /** Returns the ID of this node. */
    public String nodeId() {
        return node.status().nodeId();
    }

    /** Executes a command with a new request ID. */
    public CommandResult execute(Consumer<Command.Builder> command) {
        Command.Builder builder =
                Command.newBuilder().setRequestId(UUID.randomUUID().toString());
        command.accept(builder);
        return cluster().execute(builder.build());
    }
}
