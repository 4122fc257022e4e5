package io.skep.api.status;

import com.google.protobuf.ByteString;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.log.LogRoutes;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.linux.DaemonLog;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ObjectLookup;
import io.skep.wire.Node;
import java.io.IOException;
import java.util.Map;

/** {@code /skep/daemon-log}: the end of skepd's log on this node or, through a manager, on another one. */
public final class DaemonLogEndpoints {

    private final ClusterProvider clusterProvider;

    public DaemonLogEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(
                LogRoutes.DAEMON_LOG,
                Router.InputMode.WHOLE,
                call -> call.query().node().isEmpty()
                        ? local()
                        : remote(call.query().node()));
    }

    /** Adds the endpoint that serves the managers' node calls. */
    public static void addLocalTo(Router router) {
        router.add(LogRoutes.DAEMON_LOG, Router.InputMode.WHOLE, _ -> local());
    }

    private static Reply local() {
        try {
            return text(ByteString.copyFromUtf8(DaemonLog.ofThisProcess()));
        } catch (IOException e) {
            throw new ApiException(503, "failed to read the daemon's log: " + e.getMessage());
        }
    }

    private Reply remote(String name) throws InterruptedException {
        ClusterAccess cluster = clusterProvider.cluster();
        Node node = ObjectLookup.findReadyNode(cluster.lastKnownState(), name);
        if (node.getId().equals(clusterProvider.nodeId())) {
            return local();
        }
        if (!NodeCapabilities.isSkep(node)) {
            throw unavailable(node, "it runs Docker Engine");
        }
        if (Nodes.isDown(node)) {
            throw unavailable(node, "it is down");
        }
        try {
            return text(NodeRequests.send(
                    cluster, node, "GET", LogRoutes.DAEMON_LOG.at().uri(), ByteString.EMPTY));
        } catch (IOException e) {
            throw unavailable(node, String.valueOf(e.getMessage()));
        }
    }

    private static ApiException unavailable(Node node, String reason) {
        return new ApiException(
                503,
                "failed to get the log of node " + ObjectLookup.nodeName(node) + ": " + reason
                        + "; read the log on that host");
    }

    private static Reply text(ByteString log) {
        return new Reply.Buffered(200, "text/plain; charset=utf-8", log, Map.of());
    }
}
