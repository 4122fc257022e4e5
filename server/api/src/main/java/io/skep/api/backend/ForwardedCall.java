package io.skep.api.backend;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.skep.api.http.Call;
import io.skep.api.http.DuplexStream;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseStream;
import io.skep.api.http.Router;
import io.skep.api.http.StreamFrames;
import io.skep.apitypes.ApiException;
import io.skep.manager.relay.NodeCallStream;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallHeader;
import io.skep.wire.NodeRequest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Proxies a request to another node, with backpressure in both directions. */
public final class ForwardedCall {
    private static final Logger LOG = LoggerFactory.getLogger(ForwardedCall.class);
    private static final String PLAIN = "text/plain";
    private static final Set<String> NOT_PASSED_ON = Set.of("host", "content-length", "transfer-encoding", "expect");

    private ForwardedCall() {}

    /** Returns the first message of a forwarded request, with its path replaced. */
    public static NodeRequest.Builder requestHead(Router.MatchedRequest request, Call call, String path) {
        NodeRequest.Builder head = NodeRequest.newBuilder()
                .setMethod(call.method())
                .setUri(path + (request.query().isEmpty() ? "" : "?" + request.query()));
        call.headers().forEach(header -> {
            if (!NOT_PASSED_ON.contains(header.getKey().toLowerCase(Locale.ROOT))) {
                head.addHeaders(
                        NodeCallHeader.newBuilder().setName(header.getKey()).setValue(header.getValue()));
            }
        });
        return head;
    }

    /**
     * Sends the body to a node that has received the request head, and returns its response.
     *
     * @param name the node's name, for the error if the connection is lost
     */
    public static Reply forward(
            Router.MatchedRequest request, Call call, NodeCallStream<NodeRequest, NodeAnswer> node, String name)
            throws InterruptedException {
        return forward(request.path(), request.input(), call, node, name);
    }

    /**
     * Forwards a request from within an endpoint, which has no {@link Router.MatchedRequest}.
     *
     * @param input the mode of the other node's route. A streamed one may respond early, and a write then blocks until
     *     that response is read.
     */
    public static Reply forward(
            String path, Router.InputMode input, Call call, NodeCallStream<NodeRequest, NodeAnswer> node, String name)
            throws InterruptedException {
        try {
            if (input == Router.InputMode.STREAMED) {
                // The node may reject the request or respond before it has read the whole body.
                Thread.ofVirtual().name("node-call-body").start(() -> send(call.input(), node));
            } else {
                send(call.input(), node);
            }
            NodeAnswer first = next(node, name);
            if (first.getStatus() == 101) {
                return new Reply.Hijacked(client -> relayHijacked(client, first.getContentType(), node, name));
            }
            if (first.getStreamed()) {
                return new Reply.Streamed(
                        first.getStatus(),
                        first.getContentType(),
                        headers(first),
                        out -> relayResponse(out, path.endsWith("/wait") ? PLAIN : first.getContentType(), node, name));
            }
            Reply.Buffered reply =
                    new Reply.Buffered(first.getStatus(), first.getContentType(), readBody(node, name), headers(first));
            node.cancel();
            return reply;
        } catch (InterruptedException | RuntimeException e) {
            node.cancel();
            throw e;
        }
    }

    private static Map<String, String> headers(NodeAnswer first) {
        Map<String, String> headers = new LinkedHashMap<>();
        first.getHeadersList().forEach(header -> headers.put(header.getName(), header.getValue()));
        return headers;
    }

    /** Sends the whole body. If the node stops reading, its response gives the reason. */
    private static void send(InputStream body, NodeCallStream<NodeRequest, NodeAnswer> node) {
        byte[] bytes = new byte[NodeCallStream.CHUNK_BYTES_MAX];
        try {
            for (int count = body.read(bytes); count >= 0; count = body.read(bytes)) {
                node.write(NodeRequest.newBuilder()
                        .setData(ByteString.copyFrom(bytes, 0, count))
                        .build());
            }
            node.write(NodeRequest.newBuilder().setEnd(true).build());
        } catch (IOException e) {
            LOG.debug("api: failed to forward request body: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private static NodeAnswer next(NodeCallStream<NodeRequest, NodeAnswer> node, String name)
            throws InterruptedException {
        try {
            NodeAnswer message = node.read();
            if (message != null) {
                return message;
            }
            throw new ApiException(503, lost(name, "unexpected end of response"));
        } catch (IOException e) {
            throw new ApiException(503, lost(name, e.getMessage()));
        }
    }

    private static String lost(String name, @Nullable String why) {
        return "lost connection to node " + name + ": " + why;
    }

    private static ByteString readBody(NodeCallStream<NodeRequest, NodeAnswer> node, String name)
            throws InterruptedException {
        ByteString body = ByteString.EMPTY;
        for (NodeAnswer part = next(node, name); !part.getEnd(); part = next(node, name)) {
            body = body.concat(part.getData());
        }
        return body;
    }

    /** Relays a node's response to the client, with backpressure. */
    private static void relayResponse(
            ResponseStream out, String contentType, NodeCallStream<NodeRequest, NodeAnswer> node, String name)
            throws IOException, InterruptedException {
        AtomicBoolean clientGone = new AtomicBoolean();
        out.onEnd(() -> {
            clientGone.set(true);
            node.cancel();
        });
        try {
            for (NodeAnswer part = next(node, name); !part.getEnd(); part = next(node, name)) {
                out.write(part.getData().toByteArray());
            }
        } catch (ApiException e) {
            if (!clientGone.get()) {
                String message = String.valueOf(e.getMessage());
                LOG.info("api: forwarded response was interrupted: {}", message);
                out.write(errorFrame(message, contentType));
                throw new IOException(message, e);
            }
        } finally {
            node.cancel();
        }
    }

    /** Encodes an error message for a stream's content type. Empty if that type cannot carry errors. */
    private static byte[] errorFrame(String message, String contentType) {
        return switch (contentType) {
            case "application/vnd.docker.multiplexed-stream" -> {
                byte[] text = message.getBytes(StandardCharsets.UTF_8);
                yield StreamFrames.framed(StreamFrames.SYSTEM_ERROR, false, text, text.length);
            }
            // Clients of the wait endpoint treat a non-JSON body as the error message.
            case PLAIN -> message.getBytes(StandardCharsets.UTF_8);
            case "application/vnd.docker.raw-stream" -> ("\r\n" + message + "\r\n").getBytes(StandardCharsets.UTF_8);
            default -> new byte[0];
        };
    }

    private static void relayHijacked(
            DuplexStream client, String contentType, NodeCallStream<NodeRequest, NodeAnswer> node, String name)
            throws IOException, InterruptedException {
        client.begin(contentType);
        Thread.ofVirtual().name("node-call-input").start(() -> relayInput(client, node));
        relayResponse(client, contentType, node, name);
    }

    private static void relayInput(DuplexStream client, NodeCallStream<NodeRequest, NodeAnswer> node) {
        try {
            for (byte[] typed = client.read(); typed != null; typed = client.read()) {
                node.write(NodeRequest.newBuilder()
                        .setData(UnsafeByteOperations.unsafeWrap(typed))
                        .build());
            }
            node.write(NodeRequest.newBuilder().setEnd(true).build());
        } catch (IOException e) {
            LOG.debug("api: stopped forwarding client input: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
