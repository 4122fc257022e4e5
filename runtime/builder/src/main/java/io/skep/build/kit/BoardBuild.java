package io.skep.build.kit;

import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import io.netty.channel.EventLoopGroup;
import io.skep.build.Builder;
import io.skep.build.SharedSteps;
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
import io.skep.common.MediaTypes;
import io.skep.containerd.content.ContentGrpc;
import io.skep.containerd.content.ReadContentRequest;
import io.skep.containerd.content.ReadContentResponse;
import io.skep.engine.Workbench;
import io.skep.engine.Workbench.Tree;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageConfig;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.Json;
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
final class BoardBuild {
    private static final int PIECE_BYTES = 1 << 20;
    private static final Metadata.Key<String> BUILD = ClientSession.key("buildkit-controlapi-buildid");

    private final ClientSession client;
    private final Workbench bench;
    private final StatusFeed feed;
    private final EventLoopGroup loops;

    BoardBuild(ClientSession client, Workbench bench, StatusFeed feed, EventLoopGroup loops) {
        this.client = client;
        this.bench = bench;
        this.feed = feed;
        this.loops = loops;
    }

    /** Signals that a node became unreachable during a build, which may be retried on another node. */
    static final class LostException extends IOException {
        private static final long serialVersionUID = 1;

        LostException(String message, Throwable cause) {
            super(message, cause);
        }
    }

    /** An image built by the other node, with a callback that releases it there. */
    private record Made(String descriptor, Runnable taken) {}

    /** Cleanup actions, run in reverse order. */
    private static final class Open implements AutoCloseable {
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
     * Builds.
     *
     * @param platform as the client wants it
     * @param options of the client, for one platform or several
     * @throws LostException if the node becomes unreachable
     * @throws StatusRuntimeException if the remote build fails, with the error to return to the client
     */
    Builder.Built on(Boards.Board board, String platform, Map<String, String> options)
            throws IOException, InterruptedException {
        CompletableFuture<Made> made = new CompletableFuture<>();
        Watched control = new Watched();
        Watched session = new Watched();
        try (Open open = new Open()) {
            SessionRelay relay = new SessionRelay(
                    client.channel(),
                    bench.folder().resolve(ClientFiles.INPUT),
                    (descriptor, taken) -> made.complete(new Made(descriptor, taken)),
                    loops);
            open.add(relay::close);
            String id = UUID.randomUUID().toString();
            try {
                session.stream = board.open(
                        "/session",
                        Map.of(
                                "Upgrade",
                                "h2c",
                                "X-Docker-Expose-Session-Uuid",
                                id,
                                "X-Docker-Expose-Session-Sharedkey",
                                client.sharedKey()));
                open.add(session::close);
                Thread.ofVirtual().name("build-relay").start(() -> answer(session, relay));
                control.stream = board.open("/grpc", Map.of("Upgrade", "h2c"));
                open.add(control::close);
            } catch (IOException e) {
                throw new LostException(String.valueOf(e.getMessage()), e);
            }
            io.netty.channel.Channel bridge = Bridge.toClient(control, loops);
            open.add(() -> {
                var _ = bridge.close();
            });
            ManagedChannel channel = ClientSession.channel(bridge, loops);
            open.add(channel::shutdownNow);
            return on(channel, id, board.name(), platform, options, made);
        } catch (StatusRuntimeException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            // What goes wrong in a build has this code.
            if (e.getStatus().getCode() == Status.Code.UNKNOWN) {
                throw e;
            }
            String why = control.failure == null ? session.failure : control.failure;
            throw new LostException(
                    why == null
                            ? Objects.requireNonNullElse(
                                    e.getStatus().getDescription(),
                                    e.getStatus().getCode().name())
                            : why,
                    e);
        }
    }

    /** A stream that records the cause of a connection failure, which gRPC does not report. */
    private static final class Watched implements ByteStream {
        private volatile Boards.@Nullable Connection stream;
        private volatile @Nullable String failure;

        private Boards.Connection stream() throws IOException {
            Boards.Connection now = stream;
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
            Boards.Connection now = stream;
            if (now != null) {
                now.close();
            }
        }
    }

    private void answer(ByteStream session, SessionRelay relay) {
        try {
            Bridge.toServer(session, relay.address(), loops);
        } catch (IOException e) {
            // The node is unreachable; the calls of its build fail with that.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private Builder.Built on(
            Channel board,
            String id,
            String name,
            String platform,
            Map<String, String> options,
            CompletableFuture<Made> made)
            throws IOException, InterruptedException {
        CompletableFuture<Boolean> over = new CompletableFuture<>();
        ControlGrpc.newStub(board)
                .solve(
                        SolveRequest.newBuilder()
                                .setRef(id)
                                .setSession(id)
                                .addExporters(Exporter.newBuilder().setType(Exports.BOARD))
                                // Inline cache records are needed for the caches that the client exports.
                                .setCache(CacheOptions.newBuilder()
                                        .addExports(CacheOption.newBuilder().setType("inline")))
                                .build(),
                        new Observer<>() {
                            @Override
                            public void onNext(SolveResponse answer) {
                                // The image came before.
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
        ControlGrpc.newStub(board).status(StatusRequest.newBuilder().setRef(id).build(), new Observer<>() {
            @Override
            public void onNext(StatusResponse told) {
                feed.pass(told, platform, name);
            }
        });
        Metadata named = new Metadata();
        named.put(BUILD, id);
        LLBBridgeGrpc.LLBBridgeBlockingStub build = LLBBridgeGrpc.newBlockingStub(
                ClientInterceptors.intercept(board, MetadataUtils.newAttachHeadersInterceptor(named)));
        Map<String, String> own = new LinkedHashMap<>(options);
        own.put("platform", platform);
        // This node writes the attestations, and older nodes reject the option.
        own.keySet().removeIf(option -> option.startsWith(Provenance.ATTEST));
        var planned = build.solve(io.skep.buildkit.gateway.SolveRequest.newBuilder()
                .setFrontend("dockerfile.v0")
                .putAllFrontendOpt(own)
                .build());
        var _ = build.return_(
                ReturnRequest.newBuilder().setResult(planned.getResult()).build());
        Made image;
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
        Builder.Built built = fetch(board, image.descriptor());
        image.taken().run();
        // It has cleared away by then, secrets before all; or is lost, which does no harm any more.
        var _ = over.join();
        return built;
    }

    private abstract static class Observer<T> implements StreamObserver<T> {
        @Override
        public void onError(Throwable failure) {
            // Another call says it.
        }

        @Override
        public void onCompleted() {
            // Another call says it.
        }
    }

    private Builder.Built fetch(Channel board, String descriptor) throws IOException, InterruptedException {
        Json described = Json.parse(Base64.getDecoder().decode(descriptor.getBytes(StandardCharsets.US_ASCII)));
        if (!(ImageDocument.parse(
                        MediaTypes.OCI_MANIFEST,
                        remote(board, described.text("digest")).readNBytes(ImageDocument.BYTES_MAX))
                instanceof ImageDocument.Manifest manifest)) {
            throw new IOException("remote build did not return an image manifest");
        }
        Json document = Json.parse(remote(board, manifest.config().digest()).readNBytes(ImageConfig.BYTES_MAX));
        List<String> diffIds = document.object("rootfs").texts("diff_ids");
        Tree tree = Tree.EMPTY;
        for (int i = 0; i < diffIds.size(); i++) {
            ContentDescriptor layer = manifest.layers().get(i);
            tree = bench.fetch(() -> remote(board, layer.digest()), layer, diffIds.get(i), tree);
        }
        Map<String, @Nullable Object> configuration = document.copy();
        List<SharedSteps.Made> steps = SharedSteps.take(configuration, tree);
        return new Builder.Built(configuration, tree, steps);
    }

    /** Opens a blob that the other node has. */
    private static InputStream remote(Channel board, String digest) {
        return new ChunkedInput(offset -> {
            Iterator<ReadContentResponse> next = ContentGrpc.newBlockingStub(board)
                    .read(ReadContentRequest.newBuilder()
                            .setDigest(digest)
                            .setOffset(offset)
                            .setSize(PIECE_BYTES)
                            .build());
            return next.hasNext() ? next.next().getData().toByteArray() : new byte[0];
        });
    }
}
