package io.skep.api.volume;

import com.google.protobuf.ByteString;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.volume.LocalVolumeCalls;
import io.skep.apitypes.volume.ProjectNode;
import io.skep.apitypes.volume.StackDataRoutes;
import io.skep.common.HostIdentity;
import io.skep.control.data.DataRecords;
import io.skep.control.data.volume.RecordedMounts;
import io.skep.control.model.NodeCapabilities;
import io.skep.operations.ClusterProvider;
import io.skep.operations.NodeRequests;
import io.skep.operations.ParallelCalls;
import io.skep.operations.volume.NodeVolumes;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.DataRecord;
import io.skep.wire.Node;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Finds the node on which a client runs, and answers that request on a node. */
public final class ProjectNodeEndpoint {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    private final ClusterProvider whole;
    private final ClusterProvider visible;

    /**
     * @param whole provides the unfiltered cluster, because an operator does not see a node before it has their tasks
     */
    public ProjectNodeEndpoint(ClusterProvider whole, ClusterProvider visible) {
        this.whole = whole;
        this.visible = visible;
    }

    public void addTo(Router router) {
        router.add(StackDataRoutes.PROJECT_NODE, call -> find(call.query()));
    }

    static void addToNode(Router router) {
        router.add(LocalVolumeCalls.PROJECT, call -> {
            ProjectNode.Query query = call.query();
            if (!query.host().equals(HostIdentity.ofHost())
                    || !query.inode().equals(HostIdentity.ofDirectory(query.directory()))) {
                throw new ApiException(404, "this node does not have the client's directory");
            }
            return None.NONE;
        });
    }

    private ProjectNode find(ProjectNode.Query query) throws InterruptedException {
        if (query.host().isEmpty()
                || query.inode().isEmpty()
                || !query.directory().startsWith("/")) {
            throw new ApiException(400, "invalid query: expected host, inode and an absolute directory");
        }
        List<Node> named = new ArrayList<>();
        List<Node> others = new ArrayList<>();
        whole.cluster()
                .localState()
                .nodes()
                .values()
                .forEach(node ->
                        (node.getDescription().getHostname().equals(query.hostname()) ? named : others).add(node));
        List<Node> unanswered = new ArrayList<>(named);
        for (List<Node> nodes : List.of(named, others)) {
            List<Node> asked = nodes.stream()
                    .filter(node -> NodeVolumes.unreachable(node) == null)
                    .toList();
            for (var answer : ParallelCalls.each(asked, each -> isClientsHost(each, query), TIMEOUT)) {
                Node node = answer.target();
                if (answer.value().orElse(false)) {
                    return new ProjectNode(node.getId(), DisplayFormat.name(node), writtenPaths(node), false);
                } else if (answer.value().isPresent()) {
                    unanswered.remove(node);
                }
            }
        }
        if (unanswered.stream().anyMatch(NodeCapabilities::isSkep)) {
            throw new ApiException(
                    503,
                    "failed to find out whether this computer is node " + query.hostname()
                            + ": that node does not respond; start skepd there, or ship the project's files with skep stack deploy");
        }
        return new ProjectNode("", "", List.of(), !unanswered.isEmpty());
    }

    private boolean isClientsHost(Node node, ProjectNode.Query query) throws IOException, InterruptedException {
        try {
            var _ = NodeRequests.send(
                    whole.cluster(), node, LocalVolumeCalls.PROJECT.at().withQuery(query), ByteString.EMPTY);
            return true;
        } catch (NodeRequests.RejectedException e) {
            if (e.status() != 404) {
                throw e;
            }
            return false;
        }
    }

    private List<String> writtenPaths(Node node) {
        return RecordedMounts.records(visible.cluster().read()).stream()
                .filter(data -> DataRecords.isHostPath(data.getSource())
                        && data.getUsesList().stream()
                                .anyMatch(use -> use.getNodeId().equals(node.getId()) && DataRecords.isLatestCopy(use)))
                .map(DataRecord::getSource)
                .toList();
    }
}
