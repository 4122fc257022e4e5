package io.skep.api;

import com.google.protobuf.ByteString;
import io.grpc.stub.BlockingClientCall;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;
import io.skep.api.app.AppUndoEndpoints;
import io.skep.api.app.LocalProjectEndpoints;
import io.skep.api.app.ProjectActionEndpoints;
import io.skep.api.backup.LocalAppBackupEndpoints;
import io.skep.api.backup.TakeoverEndpoints;
import io.skep.api.distribution.RegistryReplicationEndpoints;
import io.skep.api.engine.BuildEndpoints;
import io.skep.api.engine.ContainerList;
import io.skep.api.engine.LocalImageEndpoints;
import io.skep.api.files.FileTreeNodeEndpoints;
import io.skep.api.http.DuplexStream;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.logs.LocalLogEndpoints;
import io.skep.api.remote.NodeCallInput;
import io.skep.api.remote.PeerBlobEndpoint;
import io.skep.api.status.DaemonLogEndpoints;
import io.skep.api.status.LocalUsageEndpoint;
import io.skep.api.system.SettingProgressEndpoints;
import io.skep.api.usage.UsageHistoryEndpoints;
import io.skep.api.volume.LocalVolumeEndpoints;
import io.skep.apitypes.backup.SharedStateCalls;
import io.skep.engine.Engine;
import io.skep.manager.relay.NodeCallStream;
import io.skep.node.SwarmNode;
import io.skep.operations.EngineProvider;
import io.skep.operations.Requester;
import io.skep.operations.project.LocalProjectBackups;
import io.skep.operations.update.ProjectUpdates;
import io.skep.operations.usage.UsageHistory;
import io.skep.registry.files.FileTreePeers;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallHeader;
import io.skep.wire.NodeRequest;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the requests that managers forward to this node: the per-container endpoints and the container list, as on the
 * local socket, and also image blobs and builds for this node's platform.
 *
 * <p>The manager that received the request has already authorized it. Registry requests from other nodes arrive the
 * same way and can reach only the registry and their tasks' file trees.
 */
public final class NodeCallHandler {
    private static final Logger LOG = LoggerFactory.getLogger(NodeCallHandler.class);

    private final Router forManagers = new Router();
    private final EngineProvider engineProvider;

    /** The engine and its projects are null if this node has no container engine. */
    public NodeCallHandler(
            @Nullable Engine engine,
            @Nullable LocalProjectBackups projects,
            @Nullable ProjectUpdates updates,
            Path dataRoot,
            UsageHistory usage) {
        if (updates != null) {
            AppUndoEndpoints.addToNode(forManagers, updates);
        }
        if (projects != null) {
            LocalProjectEndpoints.addToNode(forManagers, projects);
        }
        engineProvider = new EngineProvider(engine);
        Routes.addContainers(forManagers, engineProvider);
        new ContainerList(engineProvider).addTo(forManagers);
        new PeerBlobEndpoint(engineProvider).addTo(forManagers);
        new LocalImageEndpoints(engineProvider).addTo(forManagers);
        new LocalAppBackupEndpoints(engineProvider).addTo(forManagers);
        new LocalLogEndpoints(engineProvider).addTo(forManagers);
        new BuildEndpoints(engineProvider, null).addBuildKitEndpoints(forManagers);
        new LocalVolumeEndpoints(engineProvider).addTo(forManagers);
        DaemonLogEndpoints.addLocalTo(forManagers);
        ProjectActionEndpoints.addToNode(forManagers, engineProvider);
        new LocalUsageEndpoint(engine, dataRoot).addTo(forManagers);
        UsageHistoryEndpoints.addToNode(forManagers, usage);
        new RegistryReplicationEndpoints(engineProvider).addTo(forManagers);
    }

    /**
     * Serves one forwarded request, and returns when it is complete.
     *
     * @param callId the ID of the manager's pending call
     */
    public void handle(SwarmNode self, String callId, BlockingClientCall<NodeAnswer, NodeRequest> call) {
        NodeCallStream<NodeAnswer, NodeRequest> messages = new NodeCallStream<>(call);
        try {
            messages.write(NodeAnswer.newBuilder().setCallId(callId).build());
            NodeRequest first = messages.read();
            if (first != null) {
                NodeCallInput input = new NodeCallInput(messages, first);
                handle(router(self, first), first, input, messages);
                messages.write(NodeAnswer.newBuilder().setEnd(true).build());
                messages.halfClose();
                // Canceling now would drop the messages in flight.
                input.awaitEnd();
            }
        } catch (IOException e) {
            LOG.debug("api: forwarded request ended: {}", e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            messages.cancel();
        }
    }

    private Router router(SwarmNode self, NodeRequest first) {
        String client = first.getRegistryClientId();
        if (!client.isEmpty()) {
            return Routes.registryFor(client, self, engineProvider);
        }
        if (first.getUri().startsWith(SettingProgressEndpoints.PATH)) {
            return SettingProgressEndpoints.forManagers(self.settingChecks());
        }
        if (first.getUri().startsWith(SharedStateCalls.PATH)) {
            return new TakeoverEndpoints(self).forManagers();
        }
        return first.getUri().startsWith(FileTreePeers.PATH)
                ? new FileTreeNodeEndpoints(self).forManagers()
                : forManagers;
    }

    private static void handle(
            Router router, NodeRequest first, NodeCallInput input, NodeCallStream<NodeAnswer, NodeRequest> messages)
            throws IOException, InterruptedException {
        String method = first.getMethod();
        HttpHeaders headers = new DefaultHttpHeaders();
        first.getHeadersList().forEach(header -> headers.add(header.getName(), header.getValue()));
        Stream stream = new Stream(messages, input);
        Reply reply = router.inputMode(method, first.getUri()) == Router.InputMode.STREAMED
                ? router.handle(method, first.getUri(), headers, input)
                : handleWhole(router, first, headers, input);
        if (reply instanceof Reply.Hijacked(Reply.HijackHandler body)) {
            try {
                input.skipBodyEnd();
                body.serve(stream);
            } catch (Throwable e) {
                if (stream.begun) {
                    LOG.debug("api: {} {} ended", method, first.getUri(), e);
                } else {
                    reply = router.errorReply(method, first.getUri(), e);
                }
            }
        }
        LOG.debug("api: forwarded request {} {} {}", method, first.getUri(), reply.status());
        switch (reply) {
            case Reply.Buffered whole -> {
                messages.write(head(whole.status(), whole.contentType(), whole.headers()));
                stream.write(whole.body());
            }
            case Reply.Streamed streamed -> {
                messages.write(head(streamed.status(), streamed.contentType(), streamed.headers()).toBuilder()
                        .setStreamed(true)
                        .build());
                streamed.body().writeTo(stream);
            }
            case Reply.Hijacked _ -> {
                // The hijack handler has already sent the whole response.
            }
        }
    }

    private static Reply handleWhole(Router router, NodeRequest first, HttpHeaders headers, NodeCallInput input)
            throws IOException, InterruptedException {
        ByteString body = input.readBody();
        AtomicBoolean ended = new AtomicBoolean();
        input.onEnd(() -> ended.set(true));
        return ScopedValue.where(Requester.CURRENT, ended::get)
                .call(() -> router.handle(first.getMethod(), first.getUri(), headers, body));
    }

    private static NodeAnswer head(int status, String contentType, Map<String, String> headers) {
        NodeAnswer.Builder head = NodeAnswer.newBuilder().setStatus(status).setContentType(contentType);
        headers.forEach((name, value) ->
                head.addHeaders(NodeCallHeader.newBuilder().setName(name).setValue(value)));
        return head.build();
    }

    /** The response stream of a forwarded request and, if the connection is hijacked, the client's input. */
    private static final class Stream implements DuplexStream {
        private final NodeCallStream<NodeAnswer, NodeRequest> messages;
        private final NodeCallInput input;
        private volatile boolean begun;

        Stream(NodeCallStream<NodeAnswer, NodeRequest> messages, NodeCallInput input) {
            this.messages = messages;
            this.input = input;
        }

        @Override
        public void begin(String contentType) {
            begun = true;
            try {
                write(NodeAnswer.newBuilder()
                        .setStatus(101)
                        .setContentType(contentType)
                        .build());
            } catch (IOException e) {
                // The next read or write reports the failure.
                LOG.debug("api: manager disconnected before the stream started: {}", e.getMessage());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }

        /** Synchronized, because a container's stdout and stderr are written by separate threads. */
        private synchronized void write(NodeAnswer message) throws IOException, InterruptedException {
            messages.write(message);
        }

        @Override
        public void write(byte[] piece) throws IOException, InterruptedException {
            // A manager in this process receives the message itself, possibly after this call.
            write(ByteString.copyFrom(piece));
        }

        /** Synchronized, so that no frame of stderr gets between the chunks of one of stdout. */
        private synchronized void write(ByteString bytes) throws IOException, InterruptedException {
            for (int from = 0; from < bytes.size(); from += NodeCallStream.CHUNK_BYTES_MAX) {
                ByteString piece = bytes.substring(from, Math.min(bytes.size(), from + NodeCallStream.CHUNK_BYTES_MAX));
                write(NodeAnswer.newBuilder().setData(piece).build());
            }
        }

        @Override
        public byte @Nullable [] read() throws IOException, InterruptedException {
            ByteString piece = input.nextChunk();
            return piece == null ? null : piece.toByteArray();
        }

        @Override
        public void onEnd(Runnable action) {
            input.onEnd(action);
        }
    }
}
