package io.skep.api.remote;

import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.ContainerJson;
import io.skep.api.swarm.ServiceLogEndpoints;
import io.skep.apitypes.ApiException;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.Task;
import java.util.List;
import java.util.Map;

/**
 * Serves requests for task containers on Docker Engine nodes, which do not accept forwarded requests. Only inspect
 * (from the cluster state) and logs (through the log broker) are supported.
 */
final class DockerNodeContainers {
    private static final ContainerJson.InspectDetails NOTHING_MORE =
            new ContainerJson.InspectDetails(null, null, "", List.of(), Map.of(), null);

    private DockerNodeContainers() {}

    /** @throws ApiException 501 for any request but inspect and logs */
    static Reply handle(
            Router.MatchedRequest asked, Call call, ClusterAccess cluster, ClusterState state, Task task, Node node) {
        return switch (asked.route()) {
            // Clients inspect a container before they request its logs.
            case "GET /containers/{id}/json" ->
                Reply.json(JsonOut.object(out ->
                        ContainerJson.inspect(out, TaskContainerRecord.of(state, task), NOTHING_MORE, call.version())));
            case "GET /containers/{id}/logs" -> {
                if (!call.query("until").isEmpty()) {
                    throw unsupported(node, "container logs support --since and --tail, but not --until");
                }
                yield ServiceLogEndpoints.taskLogs(call, cluster, task);
            }
            default -> throw unsupported(node, "managers can only read its container logs");
        };
    }

    private static ApiException unsupported(Node node, String reason) {
        String name = ObjectLookup.nodeName(node);
        return new ApiException(
                501,
                "the container is on node " + name + ", which runs Docker Engine: " + reason
                        + "; connect to that node directly with docker -H ssh://" + name);
    }
}
