package io.skep.builder.buildkit.remote;

import com.google.protobuf.ByteString;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.HandlerRegistry;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.local.LocalAddress;
import io.netty.channel.local.LocalServerChannel;
import io.skep.builder.buildkit.export.Exporters;
import io.skep.builder.buildkit.session.ClientSession;
import io.skep.buildkit.filesync.FileSendGrpc;
import io.skep.buildkit.upload.UploadGrpc;
import io.skep.buildkit.upload.UploadedPiece;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Proxies the session calls of a remote build node to the client, with flow control in both directions. Nothing is
 * stored on this node.
 *
 * <p>Two calls are handled locally: the upload of a context from standard input, which the client sends only once, and
 * the export of the result, which is addressed to this node.
 */
final class SessionRelay implements AutoCloseable {
    private static final int MESSAGE_BYTES_MAX = 16 << 20;
    private static final int PIECE_BYTES = 256 << 10;

    private final Channel client;
    private final Path upload;
    private final ResultListener made;
    private final LocalAddress address = new LocalAddress("skep-build-relay-" + System.identityHashCode(this));
    private final Server server;

    /** Receives the image that the remote node has built. */
    @FunctionalInterface
    interface ResultListener {
        /**
         * Receives the image's descriptor.
         *
         * @param taken releases the image on the remote node
         */
        void onResult(String descriptor, Runnable taken);
    }

    /** @param upload the file with the context from the client's standard input, if there was one */
    SessionRelay(Channel client, Path upload, ResultListener made, EventLoopGroup loops) throws IOException {
        this.client = client;
        this.upload = upload;
        this.made = made;
        server = NettyServerBuilder.forAddress(address)
                .channelType(LocalServerChannel.class)
                .bossEventLoopGroup(loops)
                .workerEventLoopGroup(loops)
                .directExecutor()
                // gRPC sets this option on every connection, and Netty warns that local channels lack it.
                .withChildOption(ChannelOption.SO_KEEPALIVE, null)
                .maxInboundMessageSize(MESSAGE_BYTES_MAX)
                .fallbackHandlerRegistry(new HandlerRegistry() {
                    @Override
                    public ServerMethodDefinition<?, ?> lookupMethod(String method, @Nullable String authority) {
                        return ServerMethodDefinition.create(bytes(method), SessionRelay.this::begin);
                    }
                })
                .build()
                .start();
    }

    LocalAddress address() {
        return address;
    }

    private static MethodDescriptor<byte[], byte[]> bytes(String method) {
        return MethodDescriptor.newBuilder(Bytes.MARSHALLER, Bytes.MARSHALLER)
                .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
                .setFullMethodName(method)
                .build();
    }

    /** Passes messages through as opaque bytes. */
    private enum Bytes implements MethodDescriptor.Marshaller<byte[]> {
        MARSHALLER;

        @Override
        public InputStream stream(byte[] message) {
            return new ByteArrayInputStream(message);
        }

        @Override
        public byte[] parse(InputStream in) {
            try {
                return in.readAllBytes();
            } catch (IOException e) {
                throw Status.INTERNAL.withCause(e).asRuntimeException();
            }
        }
    }

    private ServerCall.Listener<byte[]> begin(ServerCall<byte[], byte[]> node, Metadata headers) {
        String method = node.getMethodDescriptor().getFullMethodName();
        if (method.equals(FileSendGrpc.getDiffCopyMethod().getFullMethodName())) {
            String descriptor = headers.get(ClientSession.metadataKey("exporter-md-" + Exporters.DESCRIPTOR));
            node.sendHeaders(new Metadata());
            made.onResult(descriptor == null ? "" : descriptor, () -> node.close(Status.OK, new Metadata()));
            return new ServerCall.Listener<>() {};
        }
        if (method.equals(UploadGrpc.getPullMethod().getFullMethodName()) && Files.exists(upload)) {
            return new UploadReader(node, upload);
        }
        ProxiedCall joint = new ProxiedCall(
                node, client.newCall(node.getMethodDescriptor(), CallOptions.DEFAULT.withExecutor(Runnable::run)));
        joint.start(headers);
        return joint.fromNode;
    }

    /** Replays the context that the client uploaded. */
    private static final class UploadReader extends ServerCall.Listener<byte[]> {
        private final ServerCall<byte[], byte[]> node;
        private final Path file;
        private @Nullable InputStream in;

        UploadReader(ServerCall<byte[], byte[]> node, Path file) {
            this.node = node;
            this.file = file;
            node.request(1);
        }

        @Override
        public void onHalfClose() {
            try {
                in = Files.newInputStream(file);
                node.sendHeaders(new Metadata());
                onReady();
            } catch (IOException e) {
                node.close(
                        Status.UNKNOWN.withDescription("failed to read uploaded context: " + e.getMessage()),
                        new Metadata());
            }
        }

        @Override
        public void onReady() {
            InputStream from = in;
            try {
                while (from != null && node.isReady()) {
                    byte[] piece = from.readNBytes(PIECE_BYTES);
                    if (piece.length == 0) {
                        onCancel();
                        node.close(Status.OK, new Metadata());
                        return;
                    }
                    node.sendMessage(UploadedPiece.newBuilder()
                            .setData(ByteString.copyFrom(piece))
                            .build()
                            .toByteArray());
                }
            } catch (IOException e) {
                node.close(
                        Status.UNKNOWN.withDescription("failed to read uploaded context: " + e.getMessage()),
                        new Metadata());
            }
        }

        @Override
        public void onCancel() {
            InputStream open = in;
            in = null;
            try {
                if (open != null) {
                    open.close();
                }
            } catch (IOException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    /** One proxied call. The next message is requested only when its receiver is ready. */
    private static final class ProxiedCall {
        private final ServerCall<byte[], byte[]> node;
        private final ClientCall<byte[], byte[]> client;
        private boolean nodePaused;
        private boolean clientPaused;

        ProxiedCall(ServerCall<byte[], byte[]> node, ClientCall<byte[], byte[]> client) {
            this.node = node;
            this.client = client;
        }

        void start(Metadata headers) {
            client.start(fromClient, headers);
            client.request(1);
            node.request(1);
        }

        private synchronized void onClientReady() {
            if (nodePaused && client.isReady()) {
                nodePaused = false;
                node.request(1);
            }
        }

        private synchronized void onNodeReady() {
            if (clientPaused && node.isReady()) {
                clientPaused = false;
                client.request(1);
            }
        }

        private final ServerCall.Listener<byte[]> fromNode = new ServerCall.Listener<>() {
            @Override
            public void onMessage(byte[] message) {
                client.sendMessage(message);
                synchronized (ProxiedCall.this) {
                    nodePaused = true;
                }
                onClientReady();
            }

            @Override
            public void onHalfClose() {
                client.halfClose();
            }

            @Override
            public void onCancel() {
                client.cancel("remote build node canceled the call", null);
            }

            @Override
            public void onReady() {
                onNodeReady();
            }
        };

        private final ClientCall.Listener<byte[]> fromClient = new ClientCall.Listener<>() {
            @Override
            public void onHeaders(Metadata headers) {
                node.sendHeaders(headers);
            }

            @Override
            public void onMessage(byte[] message) {
                node.sendMessage(message);
                synchronized (ProxiedCall.this) {
                    clientPaused = true;
                }
                onNodeReady();
            }

            @Override
            public void onReady() {
                onClientReady();
            }

            @Override
            public void onClose(Status status, Metadata trailers) {
                if (!node.isCancelled()) {
                    node.close(status, trailers);
                }
            }
        };
    }

    @Override
    public void close() {
        server.shutdownNow();
    }
}
