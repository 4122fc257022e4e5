package io.skep.builder.buildkit.remote;

import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import io.netty.channel.EventLoopGroup;
import io.skep.builder.Builder;
import io.skep.builder.ExternalCache;
import io.skep.builder.buildkit.export.Exporters;
import io.skep.builder.buildkit.export.Provenance;
import io.skep.builder.buildkit.frontend.SessionContext;
import io.skep.builder.buildkit.progress.StatusFeed;
import io.skep.builder.buildkit.session.ByteStream;
import io.skep.builder.buildkit.session.ClientSession;
import io.skep.builder.buildkit.session.GrpcBridge;
import io.skep.buildkit.control.CacheOption;
import io.skep.buildkit.control.CacheOptions;
import io.skep.buildkit.control.ControlGrpc;
import io.skep.buildkit.control.Exporter;
import io.skep.buildkit.control.SolveRequest;
import io.skep.buildkit.control.SolveResponse;
import io.skep.buildkit.control.StatusRequest;
import io.skep.buildkit.control.StatusResponse;
import io.skep.buildkit.gateway.LLBBridgeGrpc;
import io.skep.buildkit.gateway.ReturnRequest;
import io.skep.common.ChunkedInput;
import io.skep.common.image.MediaTypes;
import io.skep.containerd.content.ContentGrpc;
import io.skep.containerd.content.ReadContentRequest;
import io.skep.containerd.content.ReadContentResponse;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.engine.workspace.BuildWorkspace.Tree;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciJson;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Base64;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Runs the build for one platform on another node.
 *
 * <p>This node acts as a BuildKit client of the other node and relays the user's session, so that files and secrets go
 * to the node that needs them. Only the layers that are missing locally are fetched from the result.
 */
final class RemoteBuild {
    private static final int PIECE_BYTES = 1 << 20;
    private static final Metadata.Key<String> BUILD = ClientSession.metadataKey("buildkit-controlapi-buildid");

    private final ClientSession client;
    private final BuildWorkspace workspace;
    private final StatusFeed feed;
    private final EventLoopGroup loops;

    RemoteBuild(ClientSession client, BuildWorkspace workspace, StatusFeed feed, EventLoopGroup loops) {
        this.client = client;
        this.workspace = workspace;
        this.feed = feed;
        this.loops = loops;
    }

    /** Signals that a node became unreachable during a build, which may be retried on another node. */
    static final class NodeLostException extends IOException {
        private static final long serialVersionUID = 1;

        NodeLostException(String message, Throwable cause) {
            super(message, cause);
        }
    }

    /** An image built by the other node, with a callback that releases it there. */
    private record RemoteResult(String descriptor, Runnable release) {}

    /** Cleanup actions, run in reverse order. */
    private static final class CleanupStack implements AutoCloseable {
        private final Deque<Runnable> ends = new ArrayDeque<>();

        void add(Runnable end) {
            ends.push(end);
        }

        @Override
        public void close() {
            ends.forEach(Runnable::run);
        }
    }

    /**
     * Builds one platform on a node.
     *
     * @param platform the platform as the client specified it
     * @param options the client's frontend options, which may list several platforms
     * @throws NodeLostException if the node becomes unreachable
     * @throws StatusRuntimeException if the remote build fails, with the error to return to the client
     */
    Builder.Result runOn(BuildNodes.BuildNode node, String platform, Map<String, String> options)
            throws IOException, InterruptedException {
        CompletableFuture<RemoteResult> made = new CompletableFuture<>();
        MonitoredStream control = new MonitoredStream();
        MonitoredStream session = new MonitoredStream();
        try (CleanupStack open = new CleanupStack()) {
            SessionRelay relay = new SessionRelay(
                    client.channel(),
                    workspace.directory().resolve(SessionContext.INPUT),
                    (descriptor, taken) -> made.complete(new RemoteResult(descriptor, taken)),
                    loops);
            open.add(relay::close);
            String id = UUID.randomUUID().toString();
            try {
                session.stream = node.open(
                        "/session",
                        Map.of(
                                "Upgrade",
                                "h2c",
                                "X-Docker-Expose-Session-Uuid",
                                id,
                                "X-Docker-Expose-Session-Sharedkey",
                                client.sharedKey()));
                open.add(session::close);
                Thread.ofVirtual().name("build-relay").start(() -> serveSession(session, relay));
                control.stream = node.open("/grpc", Map.of("Upgrade", "h2c"));
                open.add(control::close);
            } catch (IOException e) {
                throw new NodeLostException(String.valueOf(e.getMessage()), e);
            }
            io.netty.channel.Channel bridge = GrpcBridge.toClient(control, loops);
            open.add(() -> {
                var _ = bridge.close();
            });
            ManagedChannel channel = ClientSession.channel(bridge, loops);
            open.add(channel::shutdownNow);
            return runOn(channel, id, node.name(), platform, options, made);
        } catch (StatusRuntimeException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            // Build failures have this code.
            if (e.getStatus().getCode() == Status.Code.UNKNOWN) {
                throw e;
            }
            String why = control.failure == null ? session.failure : control.failure;
            throw new NodeLostException(
                    why == null
                            ? Objects.requireNonNullElse(
                                    e.getStatus().getDescription(),
                                    e.getStatus().getCode().name())
                            : why,
                    e);
        }
    }

    /** A stream that records the cause of a connection failure, which gRPC does not report. */
    private static final class MonitoredStream implements ByteStream {
        private volatile BuildNodes.@Nullable Connection stream;
        private volatile @Nullable String failure;

        private BuildNodes.Connection stream() throws IOException {
            BuildNodes.Connection now = stream;
            if (now == null) {
                throw new IOException("connection is not open");
            }
            return now;
        }

        @Override
        public byte @Nullable [] read() throws IOException, InterruptedException {
            try {
                return stream().read();
            } catch (IOException e) {
                failure = e.getMessage();
                throw e;
            }
        }

        @Override
        public void write(byte[] bytes) throws IOException, InterruptedException {
            stream().write(bytes);
        }

        void close() {
            BuildNodes.Connection now = stream;
            if (now != null) {
                now.close();
            }
        }
    }

    private void serveSession(ByteStream session, SessionRelay relay) {
        try {
            GrpcBridge.toServer(session, relay.address(), loops);
        } catch (IOException e) {
            // The node is unreachable, which the build's gRPC calls report.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private Builder.Result runOn(
            Channel node,
            String id,
            String name,
            String platform,
            Map<String, String> options,
            CompletableFuture<RemoteResult> made)
            throws IOException, InterruptedException {
        CompletableFuture<Boolean> over = new CompletableFuture<>();
        ControlGrpc.newStub(node)
                .solve(
                        SolveRequest.newBuilder()
                                .setRef(id)
                                .setSession(id)
                                .addExporters(Exporter.newBuilder().setType(Exporters.NODE_EXPORTER))
                                // Inline cache records are needed for the caches that the client exports.
                                .setCache(CacheOptions.newBuilder()
                                        .addExports(CacheOption.newBuilder().setType("inline")))
                                .build(),
                        new Observer<>() {
                            @Override
                            public void onNext(SolveResponse answer) {
                                // The image has already arrived through the session.
                            }

                            @Override
                            public void onError(Throwable failure) {
                                made.completeExceptionally(failure);
                                over.complete(false);
                            }

                            @Override
                            public void onCompleted() {
                                over.complete(true);
                            }
                        });
        ControlGrpc.newStub(node).status(StatusRequest.newBuilder().setRef(id).build(), new Observer<>() {
            @Override
            public void onNext(StatusResponse told) {
                feed.forward(told, platform, name);
            }
        });
        Metadata named = new Metadata();
        named.put(BUILD, id);
        LLBBridgeGrpc.LLBBridgeBlockingStub build = LLBBridgeGrpc.newBlockingStub(
                ClientInterceptors.intercept(node, MetadataUtils.newAttachHeadersInterceptor(named)));
        Map<String, String> own = new LinkedHashMap<>(options);
        own.put("platform", platform);
        // This node writes the attestations.
        own.keySet().removeIf(option -> option.startsWith(Provenance.ATTEST));
        var planned = build.solve(io.skep.buildkit.gateway.SolveRequest.newBuilder()
                .setFrontend("dockerfile.v0")
                .putAllFrontendOpt(own)
                .build());
        var _ = build.return_(
                ReturnRequest.newBuilder().setResult(planned.getResult()).build());
        RemoteResult image;
        try {
            image = made.get();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof StatusRuntimeException failure) {
                throw failure;
            }
            throw new IOException(
                    "remote build failed: "
                            + Objects.requireNonNullElse(e.getCause(), e).getMessage(),
                    e);
        }
        Builder.Result built = fetch(node, image.descriptor());
        image.release().run();
        // Wait until the node has cleaned up, especially its secrets. Losing the node is harmless at this point.
        var _ = over.join();
        return built;
    }

    private abstract static class Observer<T> implements StreamObserver<T> {
        @Override
        public void onError(Throwable failure) {
            // The Solve call reports failures.
        }

        @Override
        public void onCompleted() {
            // The Solve call reports completion.
        }
    }

    private Builder.Result fetch(Channel node, String descriptor) throws IOException, InterruptedException {
        OciJson described = OciJson.parse(Base64.getDecoder().decode(descriptor.getBytes(StandardCharsets.US_ASCII)));
        if (!(ImageDocument.parse(
                        MediaTypes.OCI_MANIFEST,
                        openBlob(node, described.string("digest")).readNBytes(ImageDocument.BYTES_MAX))
                instanceof ImageDocument.Manifest manifest)) {
            throw new IOException("remote build did not return an image manifest");
        }
        OciJson document =
                OciJson.parse(openBlob(node, manifest.config().digest()).readNBytes(ImageConfig.BYTES_MAX));
        List<String> diffIds = document.object("rootfs").strings("diff_ids");
        Tree tree = Tree.EMPTY;
        for (int i = 0; i < diffIds.size(); i++) {
            ContentDescriptor layer = manifest.layers().get(i);
            tree = workspace.fetch(() -> openBlob(node, layer.digest()), layer, diffIds.get(i), tree);
        }
        Map<String, @Nullable Object> configuration = document.copy();
        List<ExternalCache.CacheRecord> steps = ExternalCache.extractRecords(configuration, tree);
        return new Builder.Result(configuration, tree, steps);
    }

    /** Opens a blob that the other node has. */
    private static InputStream openBlob(Channel node, String digest) {
        return new ChunkedInput(offset -> {
            Iterator<ReadContentResponse> next = ContentGrpc.newBlockingStub(node)
                    .read(ReadContentRequest.newBuilder()
                            .setDigest(digest)
                            .setOffset(offset)
                            .setSize(PIECE_BYTES)
                            .build());
            return next.hasNext() ? next.next().getData().toByteArray() : new byte[0];
        });
    }
}
