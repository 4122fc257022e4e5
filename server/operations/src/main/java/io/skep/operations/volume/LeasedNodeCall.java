package io.skep.operations.volume;

import io.skep.apitypes.ApiException;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.manager.ClusterAccess;
import io.skep.manager.LeasedActivity;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.BooleanSupplier;

/**
 * A long call to a node under an activity's lease. It is cancelled if the lease or the node is lost, or if its client
 * has abandoned it and another operation waits.
 */
public final class LeasedNodeCall {
    private static final Duration CHECK_PERIOD = Duration.ofSeconds(1);

    private final ClusterAccess cluster;
    private final String leaseId;
    private final Node node;

    public LeasedNodeCall(ClusterAccess cluster, LeasedActivity lease, Node node) {
        this.cluster = cluster;
        this.leaseId = lease.id();
        this.node = node;
    }

    /** Runs a call that ends when it is interrupted. */
    public <T> T run(Callable<T> call, BooleanSupplier isAbandoned) throws IOException, InterruptedException {
        FutureTask<T> task = new FutureTask<>(call);
        Thread thread = Thread.ofVirtual().name("leased-node-call").start(task);
        try {
            while (!thread.join(CHECK_PERIOD)) {
                requireWanted(cluster.localState(), isAbandoned);
            }
            return task.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof RuntimeException refusal) {
                throw refusal;
            }
            throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
        } finally {
            task.cancel(true);
        }
    }

    private void requireWanted(ClusterState state, BooleanSupplier isAbandoned) {
        Node current = state.nodes().get(node.getId());
        if (current == null || NodeVolumes.unreachable(current) != null) {
            throw new ApiException(
                    503, "node " + DisplayFormat.name(node) + " was lost; repeat the command when it is back");
        }
        if (leaseId.isEmpty()) {
            return;
        }
        var _ = ActivityLeases.require(state, leaseId);
        if (isAbandoned.getAsBoolean() && new Activities(state).isAwaited(leaseId)) {
            throw new ApiException(
                    409,
                    "the client has stopped responding, and another operation needs the volume; repeat the command");
        }
    }
}
