package io.skep.api;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFactory;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.flush.FlushConsolidationHandler;
import io.netty.handler.ssl.ReferenceCountedOpenSslEngine;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.GlobalEventExecutor;
import io.skep.api.auth.AuditLog;
import io.skep.api.auth.RequestAuthenticator;
import io.skep.api.backend.EngineInfo;
import io.skep.api.backend.HostPlatform;
import io.skep.api.distribution.RegistryListener;
import io.skep.api.http.Router;
import io.skep.api.system.EventBuffer;
import io.skep.apitypes.access.AccessRoutes;
import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.certs.tls.BulkTuner;
import io.skep.common.ApiVersion;
import io.skep.common.NodeConditions;
import io.skep.common.Timings;
import io.skep.control.data.verdict.VerdictCache;
import io.skep.control.status.state.AppStates;
import io.skep.engine.Engine;
import io.skep.manager.ClusterAccess;
import io.skep.node.ClusterSetting;
import io.skep.node.SettingChecks.Progress;
import io.skep.node.SwarmNode;
import io.skep.operations.EngineProvider;
import io.skep.operations.update.ProjectUpdates;
import io.skep.registry.RegistryReplicator;
import io.skep.registry.RegistryTable;
import io.skep.registry.RemoteRegistry;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Registry;
import java.io.Closeable;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.GroupPrincipal;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the Docker Engine HTTP API on any number of listeners.
 *
 * <p>One event loop thread does the I/O of all connections, at most {@value #CONNECTIONS_MAX}. Each request runs on its
 * own virtual thread. Thread-safe.
 */
public final class ApiServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ApiServer.class);
    private static final int CONNECTIONS_MAX = 4096;
    private static final int HEAD_BYTES_MAX = 1 << 18;
    private static final int CHUNK_BYTES_MAX = 1 << 16;
    private static final Duration FOLLOW_INTERVAL = Duration.ofSeconds(1);

    private final RequestAuthenticator authenticator;
    private final Map<String, String> commonHeaders;
    private final EventBuffer events = new EventBuffer();
    private final AppStates appStates = new AppStates();
    private final SwarmNode node;
    private final AutoCloseable engineEvents;
    private @Nullable ClusterAccess watched;
    private AutoCloseable watch = () -> {};

    private final ScopedSockets scoped;
    private final RegistryListener registryListener;
    private final @Nullable RegistryReplicator registryReplicator;

    private final boolean epoll = Epoll.isAvailable();
    private final EventLoopGroup group;
    private final ChannelGroup listeners = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);
    private final ChannelGroup connections = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);

    /**
     * Creates a server without listeners.
     *
     * @param engine the daemon's identity and settings
     * @param node this node's swarm membership
     * @param containers the container engine, or null if this node has none
     */
    public ApiServer(EngineInfo engine, SwarmNode node, @Nullable Engine containers) {
        this(engine, node, containers, null, (_, _) -> {}, new NodeConditions(InstantSource.system()));
    }

    /**
     * Creates a server that also forwards its audit log, and reports its problems as node conditions.
     *
     * @param auditCopy receives each audit log line
     */
    public ApiServer(
            EngineInfo engine,
            SwarmNode node,
            @Nullable Engine containers,
            @Nullable ProjectUpdates updates,
            AuditLog.Forwarder auditCopy,
            NodeConditions conditions) {
        this.node = node;
        this.engineEvents = containers == null ? () -> {} : containers.events().listen(events::add);
        this.scoped = new ScopedSockets(engine.dataRoot().resolve("sockets"), node::access, this::listenFor);
        this.registryListener = new RegistryListener(this::registrySettings, this::listenForRegistry, conditions);
        VerdictCache verdicts = new VerdictCache();
        this.authenticator = new RequestAuthenticator(
                node,
                new AuditLog(engine.auditFile(), auditCopy),
                updatingListeners(Routes.of(engine, node, events, containers, updates, verdicts, appStates)),
                Routes.registry(node, containers),
                caller -> updatingListeners(
                        Routes.of(engine, node, events, containers, updates, caller, verdicts, appStates)));
        this.registryReplicator = containers == null
                ? null
                : new RegistryReplicator(new EngineProvider(containers)::registry, node.registryPeers());
        this.commonHeaders = Map.of(
                "Api-Version",
                ApiVersion.NEWEST.toString(),
                "Docker-Experimental",
                "false",
                "Ostype",
                HostPlatform.osType(),
                "Server",
                "Docker/" + engine.version() + " (" + HostPlatform.osType() + ")");
        IoHandlerFactory transport = epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory();
        this.group = new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory("api-io", true), transport);
        var _ = group.scheduleWithFixedDelay(this::followCluster, 0, FOLLOW_INTERVAL.toMillis(), TimeUnit.MILLISECONDS);
        node.settingChecks().add(ClusterSetting.ACCESS, this::applyAccess);
        node.settingChecks().add(ClusterSetting.REGISTRY, this::applyRegistry);
    }

    /** Returns the states that this server reports. Its owner has them advanced. */
    public AppStates appStates() {
        return appStates;
    }

    private Progress applyAccess(Cluster wanted) {
        if (!node.access().equals(wanted.getAccess())) {
            return Progress.NOT_APPLIED;
        }
        closeStaleConnections();
        return Progress.finished(scoped.update());
    }

    private Progress applyRegistry(Cluster wanted) {
        return registrySettings().equals(wanted.getRegistry())
                ? Progress.finished(registryListener.update())
                : Progress.NOT_APPLIED;
    }

    /** A client's next command may connect to the port or socket that its request has just enabled. */
    private Router updatingListeners(Router router) {
        router.after(RegistryRoutes.CHANGE.method(), RegistryRoutes.CHANGE.pattern(), registryListener::update);
        router.after(AccessRoutes.CHANGE.method(), AccessRoutes.CHANGE.pattern(), scoped::update);
        return router;
    }

    /** Loads Netty's native transport in the background, because that is a large part of the startup time. */
    public static void preloadTransport() {
        Thread.ofPlatform().daemon().name("api-prepare").start(Epoll::isAvailable);
    }

    /**
     * Starts a listener and returns its address: an {@link InetSocketAddress} with the actual port, or a unix socket
     * address.
     *
     * @throws IOException if listening fails; the message names the address and the cause
     */
    public SocketAddress listen(ListenAddress address) throws IOException {
        Channel channel = switch (address) {
            case ListenAddress.Unix unix -> listenUnix(unix);
            case ListenAddress.Scoped forSome -> listenScoped(forSome);
            case ListenAddress.Tcp tcp ->
                started(
                        bootstrap(tcpFactory(), tcp.tls(), _ -> {})
                                .option(ChannelOption.SO_REUSEADDR, true)
                                .bind(tcp.address()),
                        "tcp://" + tcp.address().getHostString() + ":"
                                + tcp.address().getPort());
            case ListenAddress.Descriptor descriptor -> adopt(descriptor);
        };
        listeners.add(channel);
        return channel.localAddress() == null ? new DomainSocketAddress("inherited") : channel.localAddress();
    }

    /**
     * Listens on a socket for the dashboard's process, whose connections have only the permissions of their sessions.
     */
    public Closeable listenForDashboard(Path path) throws IOException {
        return listenForProcess(path, "rw-------", RequestAuthenticator::markDashboard);
    }

    /** Listens on a socket for a process that acts for a caller; null is a local administrator. */
    public Closeable listenAs(Path path, @Nullable ApiCaller caller) throws IOException {
        return listenForProcess(
                path,
                "rw-------",
                caller == null
                        ? RequestAuthenticator::markLocal
                        : channel -> RequestAuthenticator.markCaller(channel, caller));
    }

    /** Listens on a socket that serves only webhooks, for HAProxy's unprivileged user. */
    public Closeable listenForWebhooks(Path path) throws IOException {
        return listenForProcess(path, "rw-rw-rw-", RequestAuthenticator::markWebhook);
    }

    private Closeable listenForProcess(Path path, String mode, Consumer<Channel> mark) throws IOException {
        Channel channel = bind(path, mark);
        listeners.add(channel);
        Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(mode));
        return () -> channel.close().awaitUninterruptibly();
    }

    public Timings timings() {
        return authenticator.timings();
    }

    public int eventSubscribers() {
        return events.listenerCount();
    }

    /**
     * Syncs with the cluster state. Events are buffered from the time the node becomes a manager, even without
     * subscribers.
     */
    private void followCluster() {
        try {
            ClusterAccess cluster = node.cluster();
            events.follow(cluster);
            watchSettings(cluster);
            applySettings();
            if (registryReplicator != null) {
                registryReplicator.reconcile(cluster);
            }
        } catch (RuntimeException e) {
            LOG.warn("api: failed to sync with the cluster state, retrying", e);
        }
    }

    private void applySettings() {
        closeStaleConnections();
        scoped.reconcile();
        registryListener.reconcile();
    }

    private Registry registrySettings() {
        ClusterAccess cluster = node.cluster();
        if (cluster != null) {
            return RegistryTable.settings(cluster.localState());
        }
        RemoteRegistry remote = node.remoteRegistry();
        return remote == null ? Registry.getDefaultInstance() : remote.settings();
    }

    /** Managers apply changed settings to connections and listeners immediately; other nodes poll every second. */
    private void watchSettings(@Nullable ClusterAccess cluster) {
        if (Objects.equals(watched, cluster)) {
            return;
        }
        try {
            watch.close();
        } catch (Exception e) {
            LOG.warn("api: failed to close the watch of the cluster settings", e);
        }
        watched = cluster;
        watch = cluster == null
                ? () -> {}
                : cluster.watch(commit -> {
                    if (commit.reset()
                            || !Objects.equals(
                                    commit.before().cluster(), commit.after().cluster())) {
                        group.execute(this::applySettings);
                    }
                });
    }

    /** Also runs when the rules look unchanged: they may have been changed and restored since the last run. */
    private void closeStaleConnections() {
        connections.forEach(authenticator::closeIfPermissionsChanged);
    }

    private Channel listenFor(ListenAddress.Scoped address) throws IOException {
        Channel channel = listenScoped(address);
        listeners.add(channel);
        return channel;
    }

    private Channel listenForRegistry(int port) throws IOException {
        InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
        Channel channel = started(
                bootstrap(tcpFactory(), null, RequestAuthenticator::markRegistry)
                        .option(ChannelOption.SO_REUSEADDR, true)
                        .bind(address),
                "tcp://localhost:" + port);
        listeners.add(channel);
        return channel;
    }

    private ChannelFactory<ServerChannel> tcpFactory() {
        return epoll ? EpollServerSocketChannel::new : NioServerSocketChannel::new;
    }

    private Channel bind(Path path, Consumer<Channel> mark) throws IOException {
        removeStale(path);
        ChannelFuture bound = epoll
                ? bootstrap(EpollServerDomainSocketChannel::new, null, mark)
                        .bind(new DomainSocketAddress(path.toString()))
                : bootstrap(NioServerDomainSocketChannel::new, null, mark).bind(UnixDomainSocketAddress.of(path));
        return started(bound, "unix://" + path);
    }

    /** Container processes may not be root, so the socket is world-writable and its grandparent is root-only. */
    private Channel listenScoped(ListenAddress.Scoped address) throws IOException {
        Path own = address.path().resolveSibling("");
        Path all = own.resolveSibling("");
        Files.createDirectories(own);
        Files.setPosixFilePermissions(all, PosixFilePermissions.fromString("rwx------"));
        Files.setPosixFilePermissions(own, PosixFilePermissions.fromString("rwxr-xr-x"));
        Channel channel =
                bind(address.path(), accepted -> RequestAuthenticator.markScoped(accepted, address.subject()));
        Files.setPosixFilePermissions(address.path(), PosixFilePermissions.fromString("rw-rw-rw-"));
        return channel;
    }

    private Channel listenUnix(ListenAddress.Unix unix) throws IOException {
        Path path = unix.path();
        Channel channel = bind(path, RequestAuthenticator::markLocal);
        try {
            PosixFileAttributeView view = Files.getFileAttributeView(path, PosixFileAttributeView.class);
            if (view != null) {
                if (!unix.group().isEmpty()) {
                    GroupPrincipal owner = path.getFileSystem()
                            .getUserPrincipalLookupService()
                            .lookupPrincipalByGroupName(unix.group());
                    view.setGroup(owner);
                }
                view.setPermissions(PosixFilePermissions.fromString("rw-rw----"));
            }
        } catch (UserPrincipalNotFoundException e) {
            var _ = channel.close();
            throw new IOException(
                    "unix://" + path + ": group '" + unix.group() + "' not found; create it or use another group", e);
        } catch (IOException | RuntimeException e) {
            var _ = channel.close();
            throw new IOException("unix://" + path + ": failed to set socket group or mode: " + e.getMessage(), e);
        }
        return channel;
    }

    /** Removes a socket file that no process listens on. */
    private static void removeStale(Path path) throws IOException {
        if (!Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
            if (path.getParent() != null) {
                Files.createDirectories(path.getParent());
            }
            return;
        }
        if (Files.isRegularFile(path) || Files.isDirectory(path)) {
            throw new IOException("unix://" + path + ": path exists and is not a socket; remove it");
        }
        try (SocketChannel probe = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            probe.connect(UnixDomainSocketAddress.of(path));
        } catch (ConnectException e) {
            Files.delete(path);
            return;
        } catch (IOException e) {
            LOG.debug("api: removing stale socket {}: {}", path, e.getMessage());
            Files.delete(path);
            return;
        }
        throw new IOException("unix://" + path + ": socket is in use by another process; stop that process first");
    }

    private Channel adopt(ListenAddress.Descriptor descriptor) throws IOException {
        String name = "fd://" + descriptor.fd();
        if (!epoll) {
            throw new IOException(name + ": socket activation requires epoll, which is unavailable: "
                    + Epoll.unavailabilityCause().getMessage());
        }
        boolean unix = HostPlatform.isUnixSocket(descriptor.fd());
        ChannelFactory<ServerChannel> factory = unix
                ? () -> new EpollServerDomainSocketChannel(descriptor.fd(), true)
                : () -> new EpollServerSocketChannel(descriptor.fd());
        return started(
                bootstrap(factory, unix ? null : descriptor.tls(), unix ? RequestAuthenticator::markLocal : _ -> {})
                        .register(),
                name);
    }

    private static Channel started(ChannelFuture future, String name) throws IOException {
        future.awaitUninterruptibly();
        if (!future.isSuccess()) {
            Throwable cause = future.cause();
            throw new IOException(name + ": " + (cause == null ? "failed to listen" : cause.getMessage()), cause);
        }
        return future.channel();
    }

    private ServerBootstrap bootstrap(
            ChannelFactory<? extends ServerChannel> factory,
            @Nullable Supplier<SslContext> tls,
            Consumer<Channel> mark) {
        return new ServerBootstrap()
                .group(group)
                .channelFactory(factory)
                .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
                .childHandler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        mark.accept(channel);
                        accept(channel, tls);
                    }
                });
    }

    private void accept(Channel channel, @Nullable Supplier<SslContext> tls) {
        if (connections.size() >= CONNECTIONS_MAX) {
            LOG.warn(
                    "api: rejected connection from {}: limit of {} connections reached",
                    channel.remoteAddress(),
                    CONNECTIONS_MAX);
            var _ = channel.close();
            return;
        }
        connections.add(channel);
        channel.pipeline().addLast(new BulkTuner(_ -> {}));
        if (tls != null) {
            SslContext context;
            try {
                context = tls.get();
            } catch (RuntimeException e) {
                LOG.error(
                        "api: rejected connection from {}: failed to load the TLS certificate",
                        channel.remoteAddress(),
                        e);
                var _ = channel.close();
                return;
            }
            SslHandler handler = context.newHandler(channel.alloc());
            channel.pipeline().addLast(new PlainTextDetector());
            if (handler.engine() instanceof ReferenceCountedOpenSslEngine boringSsl) {
                channel.pipeline().addLast(new TlsHalfClose(boringSsl));
            }
            channel.pipeline().addLast(handler, new HandshakeLog());
        }
        // Combine the pending chunks of a long response into one system call.
        channel.pipeline()
                .addFirst(new FlushConsolidationHandler(
                        FlushConsolidationHandler.DEFAULT_EXPLICIT_FLUSH_AFTER_FLUSHES, true))
                .addLast(new HttpServerCodec(new HttpDecoderConfig()
                        .setMaxChunkSize(CHUNK_BYTES_MAX)
                        .setMaxInitialLineLength(HEAD_BYTES_MAX)
                        .setMaxHeaderSize(HEAD_BYTES_MAX)))
                .addLast(new HttpConnection(authenticator, commonHeaders));
    }

    /**
     * Stops gracefully: closes the listeners, ends the streams, and lets running requests finish.
     *
     * @param gracePeriod how long to wait for running requests
     */
    public void close(Duration gracePeriod) {
        listeners.close().awaitUninterruptibly();
        for (Channel channel : connections) {
            HttpConnection connection = channel.pipeline().get(HttpConnection.class);
            if (connection == null) {
                var _ = channel.close();
            } else {
                connection.stop(channel);
            }
        }
        if (!connections.newCloseFuture().awaitUninterruptibly(gracePeriod.toMillis(), TimeUnit.MILLISECONDS)) {
            LOG.warn(
                    "api: closing {} connections whose requests did not finish within {} s",
                    connections.size(),
                    gracePeriod.toSeconds());
            connections.close().awaitUninterruptibly();
        }
        try {
            engineEvents.close();
        } catch (Exception e) {
            LOG.warn("api: failed to unsubscribe from engine events", e);
        }
        watchSettings(null);
        events.close();
        group.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly();
    }

    /** Stops as {@link #close(Duration)} does, with 10 s for running requests. */
    @Override
    public void close() {
        close(Duration.ofSeconds(10));
    }

    /** Returns an HTTP error to a client that sends plain HTTP to the TLS port. */
    private static final class PlainTextDetector extends ChannelInboundHandlerAdapter {
        private static final int TLS_HANDSHAKE = 22;

        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            if (message instanceof ByteBuf bytes && bytes.isReadable()) {
                byte first = bytes.getByte(bytes.readerIndex());
                if (first != TLS_HANDSHAKE) {
                    bytes.release();
                    context.pipeline().remove(HandshakeLog.class);
                    LOG.warn(
                            "api: TLS handshake with {} failed: the client did not use TLS",
                            context.channel().remoteAddress());
                    context.writeAndFlush(Unpooled.copiedBuffer(
                                    "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n",
                                    StandardCharsets.US_ASCII))
                            .addListener(ChannelFutureListener.CLOSE);
                    return;
                }
                context.pipeline().remove(this);
            }
            context.fireChannelRead(message);
        }
    }

    /** Logs failed TLS handshakes with the client address and the reason. */
    private static final class HandshakeLog extends ChannelInboundHandlerAdapter {
        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) throws Exception {
            if (event instanceof SslHandshakeCompletionEvent handshake) {
                if (handshake.isSuccess()) {
                    context.pipeline().remove(this);
                } else {
                    LOG.warn(
                            "api: TLS handshake with {} failed: {}",
                            context.channel().remoteAddress(),
                            context.pipeline().get(TlsHalfClose.class) == null
                                    ? TlsFailures.reason(handshake.cause())
                                    : TlsFailures.reasonWithBoringSsl(handshake.cause()));
                }
            }
            super.userEventTriggered(context, event);
        }
    }
}
