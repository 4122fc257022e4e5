package io.skep.api;

import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.Task;
import java.util.List;
import java.util.Map;

/**
 * Serves requests for task containers on Docker Engine nodes, which do not accept forwarded requests. Only inspect
 * (from the cluster state) and logs (through the log broker) are supported.
 */
final class StockContainers {
    private static final ContainerJson.More NOTHING_MORE =
            new ContainerJson.More(null, null, "", List.of(), Map.of(), null);

    private StockContainers() {}

    /** @throws ApiException 501 for all else */
    static Reply answer(
            Router.Asked asked, Call call, ClusterAccess cluster, ClusterState state, Task task, Node node) {
        return switch (asked.route()) {
            // Clients ask for it before they ask for logs.
            case "GET /containers/{id}/json" ->
                Reply.json(JsonOut.object(out ->
                        ContainerJson.inspect(out, KnownContainer.of(state, task), NOTHING_MORE, call.version())));
            case "GET /containers/{id}/logs" -> {
                if (!call.query("until").isEmpty()) {
                    throw refused(node, "container logs support --since and --tail, but not --until");
                }
                yield LogEndpoints.ofTask(call, cluster, task);
            }
            default -> throw refused(node, "managers can only read its container logs");
        };
    }

    private static ApiException refused(Node node, String reason) {
        String name = Lookup.nodeName(node);
        return new ApiException(
                501,
                "the container is on node " + name + ", which runs Docker Engine: " + reason
                        + "; connect to that node directly with docker -H ssh://" + name);
    }
}
