package io.skep.containerd;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.skep.containerd.containers.ContainersGrpc;
import io.skep.containerd.containers.GetContainerRequest;
import io.skep.containerd.content.ContentGrpc;
import io.skep.containerd.diff.DiffGrpc;
import io.skep.containerd.images.ImagesGrpc;
import io.skep.containerd.introspection.IntrospectionGrpc;
import io.skep.containerd.leases.LeasesGrpc;
import io.skep.containerd.snapshots.SnapshotsGrpc;
import io.skep.containerd.tasks.TasksGrpc;
import io.skep.containerd.version.VersionGrpc;
import io.skep.wire.rpc.EagerParsingInterceptor;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * A client for one containerd namespace, connected over containerd's unix socket.
 *
 * <p>It reconnects automatically and so outlives a containerd restart; calls in flight at that time fail with
 * UNAVAILABLE. The blocking stubs are meant for virtual threads.
 */
public final class Containerd implements AutoCloseable {
    private static final Metadata.Key<String> NAMESPACE =
            Metadata.Key.of("containerd-namespace", Metadata.ASCII_STRING_MARSHALLER);
    private static final Metadata.Key<String> LEASE =
            Metadata.Key.of("containerd-lease", Metadata.ASCII_STRING_MARSHALLER);
    private static final int MESSAGE_BYTES_MAX = 16 << 20;
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

    private final ManagedChannel connection;
    private final UnaryChannel direct;
    private final Channel channel;
    private final BlobFiles blobFiles;

    /**
     * Opens a connection.
     *
     * @param loops must use epoll: with other transports, a unix socket loses data when one side closes first
     */
    public Containerd(Path socket, String namespace, EventLoopGroup loops) {
        this(socket, namespace, loops, () -> {});
    }

    /** Opens a connection to a managed containerd. A call first restarts it if its program has been replaced. */
    public Containerd(ContainerdProcess process, String namespace, EventLoopGroup loops) {
        this(process.socket(), namespace, loops, process::followProgram);
    }

    private Containerd(Path socket, String namespace, EventLoopGroup loops, Runnable beforeCall) {
        connection = NettyChannelBuilder.forAddress(new DomainSocketAddress(socket.toString()))
                .eventLoopGroup(loops)
                .channelType(EpollDomainSocketChannel.class)
                // gRPC sets this on every connection, and Netty warns that unix sockets do not support it.
                .withOption(ChannelOption.SO_KEEPALIVE, null)
                .overrideAuthority("localhost")
                .maxInboundMessageSize(MESSAGE_BYTES_MAX)
                .usePlaintext()
                .intercept(new EagerParsingInterceptor())
                .disableRetry()
                .build();
        Metadata headers = new Metadata();
        headers.put(NAMESPACE, namespace);
        Channel others = ClientInterceptors.intercept(connection, new ConnectionLossInterceptor());
        direct = new UnaryChannel(UnixDomainSocketAddress.of(socket), MESSAGE_BYTES_MAX, others, loops);
        ClientInterceptor preparation = new ClientInterceptor() {
            @Override
            public <Q, A> ClientCall<Q, A> interceptCall(
                    MethodDescriptor<Q, A> method, CallOptions options, Channel next) {
                beforeCall.run();
                return next.newCall(method, options);
            }
        };
        channel = ClientInterceptors.intercept(direct, MetadataUtils.newAttachHeadersInterceptor(headers), preparation);
        blobFiles = new BlobFiles(IntrospectionGrpc.newBlockingStub(channel));
    }

    BlobFiles blobFiles() {
        return blobFiles;
    }

    /** Returns the directory of the content store, if that has one. */
    public Optional<Path> contentRoot() {
        return blobFiles.root();
    }

    public VersionGrpc.VersionBlockingStub version() {
        return VersionGrpc.newBlockingStub(channel);
    }

    /** Returns whether containerd can read its database. A version request would succeed even if it cannot. */
    public boolean responds(Duration timeout) {
        try {
            var _ = ignoreNotFound(() -> containers()
                    .withDeadlineAfter(timeout)
                    .get(GetContainerRequest.newBuilder().setId("probe").build()));
            return true;
        } catch (StatusRuntimeException _) {
            return false;
        }
    }

    public ContainersGrpc.ContainersBlockingStub containers() {
        return ContainersGrpc.newBlockingStub(channel);
    }

    public TasksGrpc.TasksBlockingStub tasks() {
        return TasksGrpc.newBlockingStub(channel);
    }

    SnapshotsGrpc.SnapshotsBlockingStub snapshots() {
        return SnapshotsGrpc.newBlockingStub(channel);
    }

    ContentGrpc.ContentBlockingStub content() {
        return ContentGrpc.newBlockingStub(channel);
    }

    /** Returns the stub for uploads, which use bidirectional streaming. */
    ContentGrpc.ContentBlockingV2Stub uploads() {
        return ContentGrpc.newBlockingV2Stub(channel);
    }

    DiffGrpc.DiffBlockingStub diff() {
        return DiffGrpc.newBlockingStub(channel);
    }

    public ImagesGrpc.ImagesBlockingStub images() {
        return ImagesGrpc.newBlockingStub(channel);
    }

    public LeasesGrpc.LeasesBlockingStub leases() {
        return LeasesGrpc.newBlockingStub(channel);
    }

    /** Returns the result of a call, or empty if it fails with NOT_FOUND. */
    public static <T> Optional<T> ignoreNotFound(Supplier<T> call) {
        try {
            return Optional.of(call.get());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() == Status.Code.NOT_FOUND) {
                return Optional.empty();
            }
            throw e;
        }
    }

    /** Returns an interceptor that adds created resources to a lease, protecting them from garbage collection. */
    public static ClientInterceptor withLease(String leaseId) {
        Metadata headers = new Metadata();
        headers.put(LEASE, leaseId);
        return MetadataUtils.newAttachHeadersInterceptor(headers);
    }

    @Override
    public void close() {
        direct.close();
        connection.shutdownNow();
        try {
            connection.awaitTermination(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
