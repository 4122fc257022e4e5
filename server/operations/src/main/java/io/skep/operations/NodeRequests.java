package io.skep.operations;

import com.google.protobuf.ByteString;
import io.skep.apitypes.RouteCall;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.common.json.JsonTree;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.control.model.CommandException;
import io.skep.http.JsonText;
import io.skep.manager.ClusterAccess;
import io.skep.manager.relay.NodeCallStream;
import io.skep.wire.Node;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeRequest;
import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Sends a request from a manager to a node. */
public final class NodeRequests {
    private static final int RESPONSE_BYTES_MAX = 16 << 20;

    /** Signals that the node responded with an error status. */
    public static final class RejectedException extends IOException {
        private static final long serialVersionUID = 1;

        private final int status;

        private RejectedException(int status, String message) {
            super(message);
            this.status = status;
        }

        public int status() {
            return status;
        }
    }

    private NodeRequests() {}

    /**
     * Begins a request whose body or response is a stream.
     *
     * @throws CommandException if the node cannot be reached
     */
    public static NodeCallStream<NodeRequest, NodeAnswer> open(
            ClusterAccess cluster, Node node, String method, String uri) throws InterruptedException {
        return new NodeCallStream<>(cluster.callNode(NodeRequest.newBuilder()
                .setNodeId(node.getId())
                .setMethod(method)
                .setUri(uri)
                .build()));
    }

    /** Calls a route of a node. It has no timeout; interrupt the thread to cancel it. */
    public static <R> R call(ClusterAccess cluster, Node node, RouteCall<?, ?, R> call)
            throws IOException, InterruptedException {
        Object body = call.body();
        ByteString response = send(
                cluster,
                node,
                call.route().method(),
                call.uri(),
                body == null ? ByteString.EMPTY : ByteString.copyFromUtf8(JsonText.compact(JsonEncoder.tree(body))));
        return call.route()
                .response()
                .read(response.isEmpty() ? JsonView.EMPTY : JsonView.read(response.toByteArray()));
    }

    /** Calls a route whose request and response are not JSON. */
    public static ByteString send(ClusterAccess cluster, Node node, RouteCall<?, ?, ?> call, ByteString body)
            throws IOException, InterruptedException {
        return send(cluster, node, call.route().method(), call.uri(), body);
    }

    /** Returns the body of a successful response. It has no timeout; interrupt the thread to cancel it. */
    public static ByteString send(ClusterAccess cluster, Node node, String method, String uri, ByteString body)
            throws IOException, InterruptedException {
        return send(cluster, node, method, uri, body, null);
    }

    /** Receives the body of a successful response in pieces. */
    public interface Receiver {
        void accept(ByteString piece) throws IOException;
    }

    /** Calls a route whose response may have any size. */
    public static void download(ClusterAccess cluster, Node node, RouteCall<?, ?, ?> call, Receiver receiver)
            throws IOException, InterruptedException {
        var _ = send(cluster, node, call.route().method(), call.uri(), ByteString.EMPTY, receiver);
    }

    private static ByteString send(
            ClusterAccess cluster, Node node, String method, String uri, ByteString body, @Nullable Receiver receiver)
            throws IOException, InterruptedException {
        NodeCallStream<NodeRequest, NodeAnswer> call;
        try {
            call = open(cluster, node, method, uri);
        } catch (CommandException e) {
            throw new IOException(e.text(), e);
        }
        try {
            for (int from = 0; from < body.size(); from += NodeCallStream.CHUNK_BYTES_MAX) {
                int to = Math.min(body.size(), from + NodeCallStream.CHUNK_BYTES_MAX);
                call.write(NodeRequest.newBuilder()
                        .setData(body.substring(from, to))
                        .build());
            }
            call.write(NodeRequest.newBuilder().setEnd(true).build());
            return response(call, receiver);
        } finally {
            call.cancel();
        }
    }

    private static ByteString response(NodeCallStream<NodeRequest, NodeAnswer> call, @Nullable Receiver receiver)
            throws IOException, InterruptedException {
        ByteString body = ByteString.EMPTY;
        int status = 0;
        NodeAnswer answer;
        do {
            answer = call.read();
            if (answer == null) {
                throw new IOException("lost the connection to the node");
            }
            status = Math.max(status, answer.getStatus());
            if (receiver != null && status < 300) {
                receiver.accept(answer.getData());
            } else {
                body = body.concat(answer.getData());
            }
            if (body.size() > RESPONSE_BYTES_MAX) {
                throw new IOException("the node's response exceeds " + ByteSizes.format(RESPONSE_BYTES_MAX));
            }
        } while (!answer.getEnd());
        if (status >= 300) {
            throw new RejectedException(
                    status,
                    JsonTree.read(body.toByteArray()) instanceof Map<?, ?> error
                                    && error.get("message") instanceof String message
                            ? message
                            : "the node responded with status " + status);
        }
        return body;
    }
}
