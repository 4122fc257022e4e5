package io.skep.api;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.EmptyHttpHeaders;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.skep.common.EngineException;
import io.skep.common.JsonTree;
import io.skep.control.CommandException;
import io.skep.control.SkepNodes;
import io.skep.engine.Engine;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallHeader;
import io.skep.wire.NodeRequest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Routes requests for the containers of tasks on other nodes: any manager forwards them to the node that runs the
 * container, which responds as on its own socket.
 *
 * <p>An exec ID is prefixed with the ID of its node, so that any manager can route later requests for it.
 */
final class RemoteContainers implements Router.Detour {

    private static final String NODE_END = ".";

    private final SwarmNode self;
    private final EngineGate engine;

    RemoteContainers(SwarmNode self, EngineGate engine) {
        this.self = self;
        this.engine = engine;
    }

    /** The destination of a request: a node, and the container or exec ID on that node. */
    private record Target(Node node, String id) {}

    @Override
    public @Nullable Reply answer(Router.Asked asked, Call call) throws Exception {
        String reference = call.path().get("id");
        boolean ofContainer = asked.path().startsWith("/containers/");
        if (reference == null || !(ofContainer || asked.path().startsWith("/exec/"))) {
            return null;
        }
        ClusterAccess cluster = self.cluster();
        if (cluster == null || (ofContainer && isHere(reference))) {
            return null;
        }
        if (ofContainer) {
            TaskContainers.Found found = container(cluster, reference);
            return found == null ? null : ask(asked, call, cluster, reference, found);
        }
        Target target = process(cluster.local(), reference);
        return target == null ? null : ask(asked, call, cluster, reference, target);
    }

    private Reply ask(Router.Asked asked, Call call, ClusterAccess cluster, String reference, Target target)
            throws Exception {
        return target.node().getId().equals(self.status().nodeId())
                ? asked.endpoint().answer(call.withPath("id", target.id()))
                : forward(cluster, asked, call, reference, target);
    }

    /**
     * Asks the node that has a container.
     *
     * @param reference what the request calls the container
     * @param found the container that is meant
     */
    Reply ask(Router.Asked asked, Call call, ClusterAccess cluster, String reference, TaskContainers.Found found)
            throws Exception {
        return SkepNodes.isSkep(found.node())
                ? ask(asked, call, cluster, reference, new Target(found.node(), found.id()))
                : StockContainers.answer(asked, call, cluster, cluster.local(), found.task(), found.node());
    }

    /** Returns what {@code GET /exec/{id}/json} says of a process wherever it is, or null when there is none. */
    @Nullable
    Map<?, ?> process(ClusterAccess cluster, String reference) throws IOException, InterruptedException {
        Target target = process(cluster.local(), reference);
        if (target != null && !target.node().getId().equals(self.status().nodeId())) {
            Reply reply = ask(cluster, target.node(), "/exec/" + target.id() + "/json", "", ApiVersion.UNVERSIONED);
            return reply instanceof Reply.Whole whole
                            && reply.status() == 200
                            && JsonTree.read(whole.body().toByteArray()) instanceof Map<?, ?> process
                    ? process
                    : null;
        }
        Engine local = engine.engineOrNull();
        try {
            return local == null
                    ? null
                    : RecordJson.fields(local.execs()
                            .require(target == null ? reference : target.id())
                            .inspect());
        } catch (EngineException e) {
            if (e.kind() == EngineException.Kind.NOT_FOUND) {
                return null;
            }
            throw e;
        }
    }

    /** Asks a node for something that is not about what a user wrote. */
    static Reply ask(ClusterAccess cluster, Node node, String path, String query, ApiVersion version)
            throws IOException, InterruptedException {
        Router.Asked asked = new Router.Asked(
                "GET " + path, path, query, Router.Input.WHOLE, _ -> Reply.error(404, "page not found"));
        return forward(cluster, asked, question(query, version), "", new Target(node, ""));
    }

    /** Returns a request of this manager itself. */
    static Call question(String query, ApiVersion version) {
        return new Call(
                "GET",
                version,
                Map.of(),
                new QueryStringDecoder(query, StandardCharsets.UTF_8, false).parameters(),
                EmptyHttpHeaders.INSTANCE,
                ByteString.EMPTY,
                InputStream.nullInputStream());
    }

    private boolean isHere(String reference) {
        Engine local = engine.engineOrNull();
        if (local == null) {
            return false;
        }
        try {
            var _ = local.containers().require(reference);
            return true;
        } catch (EngineException e) {
            return e.kind() != EngineException.Kind.NOT_FOUND;
        }
    }

    /** Looks a container up; one that this manager has not heard of yet may be known to the others. */
    private static TaskContainers.@Nullable Found container(ClusterAccess cluster, String reference) {
        TaskContainers.Found found = TaskContainers.find(cluster.local(), reference);
        return found == null ? TaskContainers.find(cluster.read(), reference) : found;
    }

    private static @Nullable Target process(ClusterState state, String reference) {
        int end = reference.indexOf(NODE_END);
        Node node = end < 0 ? null : state.nodes().get(reference.substring(0, end));
        return node == null ? null : new Target(node, reference.substring(end + 1));
    }

    private static Reply forward(ClusterAccess cluster, Router.Asked asked, Call call, String reference, Target target)
            throws IOException, InterruptedException {
        String name = Lookup.nodeName(target.node());
        // Nodes of the first release reject a version after 1.51 in the path.
        String prefix = call.version().before(1, 52) ? "/v" + call.version() : "";
        NodeRequest.Builder head = ForwardedCall.head(asked, call, prefix + path(asked, reference, target.id()))
                .setNodeId(target.node().getId());
        if (call.version().explicit()) {
            head.addHeaders(NodeCallHeader.newBuilder()
                    .setName(Router.VERSION_HEADER)
                    .setValue(call.version().toString()));
        }
        NodeMessages<NodeRequest, NodeAnswer> node;
        try {
            node = new NodeMessages<>(cluster.callNode(head.build()));
        } catch (CommandException e) {
            if (e.code() != CommandException.Code.NOT_FOUND) {
                throw e;
            }
            // Not found, as "docker inspect" is to look for a task of that name then.
            throw new ApiException(
                    404,
                    "the container is on node " + name + ", which is unreachable or runs an older Skep version;"
                            + " connect to that node directly with docker -H ssh://" + name);
        }
        Reply reply = ForwardedCall.reply(asked, call, node, name);
        return reply instanceof Reply.Whole whole
                        && whole.status() == 201
                        && asked.path().endsWith("/exec")
                ? named(whole, target.node().getId())
                : reply;
    }

    /** Returns what is asked, with the full id, which needs no escapes, in place of what the user wrote. */
    private static String path(Router.Asked asked, String reference, String id) {
        String head = asked.path().substring(0, asked.path().indexOf('/', 1) + 1);
        String rest = asked.path().substring(head.length() + reference.length());
        return head + id + rest;
    }

    private static Reply named(Reply.Whole reply, String nodeId) throws IOException {
        if (JsonTree.read(reply.body().toByteArray()) instanceof Map<?, ?> created
                && created.get("Id") instanceof String id) {
            return Reply.json(reply.status(), JsonOut.object(out -> out.text("Id", nodeId + NODE_END + id)));
        }
        throw new IOException("the node's exec create response has no Id");
    }
}
