package io.skep.api.remote;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.EmptyHttpHeaders;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.skep.api.backend.ForwardedCall;
import io.skep.api.backend.TaskContainers;
import io.skep.api.http.Call;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.RecordJson;
import io.skep.apitypes.ApiException;
import io.skep.common.ApiVersion;
import io.skep.common.EngineException;
import io.skep.common.json.JsonTree;
import io.skep.control.model.CommandException;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.project.Project;
import io.skep.engine.Engine;
import io.skep.manager.ClusterAccess;
import io.skep.manager.relay.NodeCallStream;
import io.skep.node.SwarmNode;
import io.skep.operations.EngineProvider;
import io.skep.operations.ObjectLookup;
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
 * Routes requests for the containers of tasks and projects on other nodes: any manager forwards them to the node that
 * runs the container, which responds as on its own socket.
 *
 * <p>An exec ID is prefixed with the ID of its node, so that any manager can route later requests for it.
 */
public final class RemoteContainers implements Router.Interceptor {

    private static final String NODE_END = ".";

    /** Docker's API lists no project of another node, so only a full ID means such a container. */
    private static final int ID_LENGTH = 64;

    private final SwarmNode self;
    private final EngineProvider engine;

    public RemoteContainers(SwarmNode self, EngineProvider engine) {
        this.self = self;
        this.engine = engine;
    }

    /** The destination of a request: a node, and the container or exec ID on that node. */
    private record Target(Node node, String id) {}

    @Override
    public @Nullable Reply intercept(Router.MatchedRequest request, Call call) throws Exception {
        String reference = call.path().get("id");
        boolean ofContainer = request.path().startsWith("/containers/");
        if (reference == null || !(ofContainer || request.path().startsWith("/exec/"))) {
            return null;
        }
        ClusterAccess cluster = self.cluster();
        // Before the IDs, because a name such as db may be the start of one.
        String task = ofContainer && ComposeReferences.applyTo(request.route())
                ? ComposeReferences.taskName(
                        engine.engineOrNull(),
                        cluster == null ? ClusterState.empty() : cluster.localState(),
                        request.route(),
                        reference)
                : null;
        if (task != null && isLocal(task)) {
            return request.endpoint().handle(call.withPath("id", task));
        }
        if (cluster == null || (task == null && ofContainer && isLocal(reference))) {
            return null;
        }
        if (ofContainer) {
            TaskContainers.TaskContainer found = container(cluster, task == null ? reference : task);
            if (found != null) {
                return dispatch(request, call, cluster, reference, found);
            }
            Project project = reference.length() == ID_LENGTH
                    ? Project.withContainer(cluster.localState(), reference).orElse(null)
                    : null;
            return project == null
                    ? null
                    : dispatch(request, call, cluster, reference, new Target(project.node(), reference));
        }
        Target target = process(cluster.localState(), reference);
        return target == null ? null : dispatch(request, call, cluster, reference, target);
    }

    private Reply dispatch(
            Router.MatchedRequest request, Call call, ClusterAccess cluster, String reference, Target target)
            throws Exception {
        return target.node().getId().equals(self.status().nodeId())
                ? request.endpoint().handle(call.withPath("id", target.id()))
                : forward(cluster, request, call, reference, target);
    }

    /**
     * Dispatches a request to the node that runs a container.
     *
     * @param reference the container's name or ID as given in the request
     * @param found the resolved container
     */
    public Reply dispatch(
            Router.MatchedRequest request,
            Call call,
            ClusterAccess cluster,
            String reference,
            TaskContainers.TaskContainer found)
            throws Exception {
        return NodeCapabilities.isSkep(found.node())
                ? dispatch(request, call, cluster, reference, new Target(found.node(), found.id()))
                : DockerNodeContainers.handle(request, call, cluster, cluster.localState(), found.task(), found.node());
    }

    /**
     * Returns the response of {@code GET /exec/{id}/json} for an exec process on any node, or null if it is not found.
     */
    @Nullable
    public Map<?, ?> process(ClusterAccess cluster, String reference) throws IOException, InterruptedException {
        Target target = process(cluster.localState(), reference);
        if (target != null && !target.node().getId().equals(self.status().nodeId())) {
            Reply reply =
                    dispatch(cluster, target.node(), "/exec/" + target.id() + "/json", "", ApiVersion.UNVERSIONED);
            return reply instanceof Reply.Buffered whole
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

    /** Sends a node a GET request that originates from this manager, not from a client. */
    static Reply dispatch(ClusterAccess cluster, Node node, String path, String query, ApiVersion version)
            throws IOException, InterruptedException {
        Router.MatchedRequest request = new Router.MatchedRequest(
                "GET " + path, path, query, Router.InputMode.WHOLE, _ -> Reply.error(404, "page not found"));
        return forward(cluster, request, internalRequest(query, version), "", new Target(node, ""));
    }

    /** Creates a GET request that originates from this manager. */
    static Call internalRequest(String query, ApiVersion version) {
        return new Call(
                "GET",
                version,
                Map.of(),
                new QueryStringDecoder(query, StandardCharsets.UTF_8, false).parameters(),
                EmptyHttpHeaders.INSTANCE,
                ByteString.EMPTY,
                InputStream.nullInputStream());
    }

    private boolean isLocal(String reference) {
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

    /** Looks up a container in the local state, and then in the latest state, because this manager may lag behind. */
    private static TaskContainers.@Nullable TaskContainer container(ClusterAccess cluster, String reference) {
        TaskContainers.TaskContainer found = TaskContainers.find(cluster.localState(), reference);
        return found == null ? TaskContainers.find(cluster.read(), reference) : found;
    }

    private static @Nullable Target process(ClusterState state, String reference) {
        int end = reference.indexOf(NODE_END);
        Node node = end < 0 ? null : state.nodes().get(reference.substring(0, end));
        return node == null ? null : new Target(node, reference.substring(end + 1));
    }

    private static Reply forward(
            ClusterAccess cluster, Router.MatchedRequest request, Call call, String reference, Target target)
            throws IOException, InterruptedException {
        String name = ObjectLookup.nodeName(target.node());
        // Nodes of the first release reject a version after 1.51 in the path.
        String prefix = call.version().before(1, 52) ? "/v" + call.version() : "";
        NodeRequest.Builder head = ForwardedCall.requestHead(
                        request, call, prefix + path(request, reference, target.id()))
                .setNodeId(target.node().getId());
        if (call.version().explicit()) {
            head.addHeaders(NodeCallHeader.newBuilder()
                    .setName(Router.VERSION_HEADER)
                    .setValue(call.version().toString()));
        }
        NodeCallStream<NodeRequest, NodeAnswer> node;
        try {
            node = new NodeCallStream<>(cluster.callNode(head.build()));
        } catch (CommandException e) {
            if (e.code() != CommandException.Code.NOT_FOUND) {
                throw e;
            }
            // 404, so that "docker inspect" continues with a task of that name.
            throw new ApiException(
                    404,
                    "the container is on node " + name + ", which is unreachable;"
                            + " connect to that node directly with docker -H ssh://" + name);
        }
        Reply reply = ForwardedCall.forward(request, call, node, name);
        return reply instanceof Reply.Buffered whole
                        && whole.status() == 201
                        && request.path().endsWith("/exec")
                ? withNodePrefix(whole, target.node().getId())
                : reply;
    }

    /** Returns the request path with the user's reference replaced by the full ID, which needs no escaping. */
    private static String path(Router.MatchedRequest request, String reference, String id) {
        String head = request.path().substring(0, request.path().indexOf('/', 1) + 1);
        String rest = request.path().substring(head.length() + reference.length());
        return head + id + rest;
    }

    private static Reply withNodePrefix(Reply.Buffered reply, String nodeId) throws IOException {
        if (JsonTree.read(reply.body().toByteArray()) instanceof Map<?, ?> created
                && created.get("Id") instanceof String id) {
            return Reply.json(reply.status(), JsonOut.object(out -> out.text("Id", nodeId + NODE_END + id)));
        }
        throw new IOException("the node's exec create response has no Id");
    }
}
