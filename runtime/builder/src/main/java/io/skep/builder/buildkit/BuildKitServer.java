package io.skep.builder.buildkit;

import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.local.LocalAddress;
import io.netty.channel.local.LocalIoHandler;
import io.netty.channel.local.LocalServerChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.skep.builder.buildkit.remote.BuildNodes;
import io.skep.builder.buildkit.remote.RemoteBuildScheduler;
import io.skep.builder.buildkit.session.ByteStream;
import io.skep.builder.buildkit.session.ClientSession;
import io.skep.builder.buildkit.session.ClientSessions;
import io.skep.builder.buildkit.session.GrpcBridge;
import io.skep.common.EngineException;
import io.skep.engine.Engine;
import io.skep.engine.workspace.BuildWorkspace;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Instant;
import java.util.UUID;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Serves the BuildKit protocol: gRPC over upgraded HTTP connections.
 *
 * <p>There are two kinds of connection. On a control connection the client starts builds and follows their progress. On
 * a session connection the server calls the client for files and credentials. The server is created only when the first
 * client connects.
 */
public final class BuildKitServer implements AutoCloseable {
    static final Context.Key<String> BUILD = Context.key("build");
    private static final Metadata.Key<String> BUILD_HEADER =
            Metadata.Key.of("buildkit-controlapi-buildid", Metadata.ASCII_STRING_MARSHALLER);
    private static final Metadata.Key<String> TIME_HEADER =
            Metadata.Key.of("buildkit-current-timestamp", Metadata.ASCII_STRING_MARSHALLER);
    private static final int MESSAGE_BYTES_MAX = 16 << 20;

    private final ClientSessions sessions = new ClientSessions();
    private final LocalAddress address = new LocalAddress("skep-build-" + System.identityHashCode(this));
    private final EventLoopGroup loops =
            new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory("build-io", true), LocalIoHandler.newFactory());
    private final ExecutorService executor = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("build-", 0).factory());
    private final Engine engine;
    private final BuildJobs builds;
    private final Server server;

    /**
     * Starts the server.
     *
     * @param nodes the nodes that build for other platforms; null if this server serves other nodes rather than users
     */
    public BuildKitServer(Engine engine, @Nullable BuildNodes nodes) throws IOException {
        this.engine = engine;
        builds = new BuildJobs(engine, sessions, nodes == null ? null : new RemoteBuildScheduler(nodes, loops));
        NettyServerBuilder serverBuilder = NettyServerBuilder.forAddress(address);
        if (nodes == null) {
            serverBuilder.addService(new ContentService(engine));
        }
        server = serverBuilder
                .channelType(LocalServerChannel.class)
                .bossEventLoopGroup(loops)
                .workerEventLoopGroup(loops)
                .executor(executor)
                // gRPC sets this option on every connection, and Netty warns that local channels lack it.
                .withChildOption(ChannelOption.SO_KEEPALIVE, null)
                .maxInboundMessageSize(MESSAGE_BYTES_MAX)
                .addService(new ControlService(engine, builds, nodes))
                .addService(new GatewayService(builds))
                .intercept(new ServerInterceptor() {
                    @Override
                    public <Q, A> ServerCall.Listener<Q> interceptCall(
                            ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
                        String build = headers.get(BUILD_HEADER);
                        return Contexts.interceptCall(
                                Context.current().withValue(BUILD, build == null ? "" : build),
                                withTimestampHeader(call),
                                headers,
                                next);
                    }
                })
                .build()
                .start();
    }

    /** Adds the server's time, from which clients compute a build's duration. */
    private static <Q, A> ServerCall<Q, A> withTimestampHeader(ServerCall<Q, A> call) {
        return new SimpleForwardingServerCall<>(call) {
            @Override
            public void sendHeaders(Metadata headers) {
                headers.put(TIME_HEADER, Instant.now().toString());
                super.sendHeaders(headers);
            }
        };
    }

    /** Serves a control connection until it closes. */
    public void serve(ByteStream stream) throws IOException, InterruptedException {
        GrpcBridge.toServer(stream, address, loops);
    }

    /** Runs a build, reports its progress line by line, and returns the digest of the pushed image. */
    public String build(DirectoryBuild build, Consumer<String> output) throws InterruptedException {
        String id = UUID.randomUUID().toString();
        try (BuildWorkspace workspace = engine.newBuildWorkspace();
                ClientSession session = build.session(Files.createTempDirectory(workspace.directory(), "dockerfile"))
                        .open(loops)) {
            sessions.get(id).complete(session);
            return build.run(builds, id, output);
        } catch (IOException e) {
            throw EngineException.internal("failed to start the build: " + e.getMessage(), e);
        } finally {
            sessions.remove(id);
        }
    }

    /** A registered client session. Closing it unregisters the session. */
    public interface SessionRegistration extends AutoCloseable {
        @Override
        void close();
    }

    /**
     * Registers a session connection, which builds can use until the registration is closed.
     *
     * @param id the session ID that the client's builds refer to
     * @param sharedKey the same for all builds of one client directory; empty if the client sent none
     */
    public SessionRegistration registerSession(String id, String sharedKey, ByteStream stream)
            throws InterruptedException {
        ClientSession session = new ClientSession(sharedKey, stream, loops);
        sessions.get(id).complete(session);
        return () -> {
            sessions.remove(id);
            session.close();
        };
    }

    @Override
    public void close() {
        try {
            // A request that the executor rejects would never release its buffers.
            server.shutdownNow().awaitTermination(1, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        executor.shutdownNow();
        var _ = loops.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
}
