package io.skep.agent.transport;

import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.MetadataUtils;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2SecurityUtil;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.ssl.ApplicationProtocolConfig;
import io.netty.handler.ssl.ApplicationProtocolNames;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SupportedCipherSuiteFilter;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.PeerClock;
import io.skep.certs.swarm.TrustRoot;
import io.skep.certs.tls.BoringSsl;
import io.skep.certs.tls.BulkTuner;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.common.network.HostAndPort;
import io.skep.wire.rpc.EagerParsingInterceptor;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.InstantSource;
import javax.net.ssl.SSLException;
import javax.net.ssl.X509ExtendedTrustManager;

/**
 * Opens gRPC channels to managers. The level of verification depends on the stage of joining. A manager is identified
 * by its certificate, never by the dialled address.
 *
 * <p>TLS runs in the socket channel, below gRPC, which is configured for plaintext. gRPC's own TLS closes the
 * connection if the server selects no ALPN protocol, and Docker Engine 20.10 selects none once it has renewed its
 * certificate. Nothing is sent unencrypted: the TLS handler is installed before the channel connects.
 *
 * <p>Responses arrive on the network thread, so asynchronous callers must hand them off immediately.
 */
public final class ManagerChannels {
    /** The header that identifies a Skep node. Its value is the Skep version. */
    static final Metadata.Key<String> SKEP_NODE = Metadata.Key.of("skep-node", Metadata.ASCII_STRING_MARSHALLER);

    /** The header with the reason why the node cannot run tasks; absent if it can. */
    static final Metadata.Key<String> SKEP_WITHOUT_EXECUTOR =
            Metadata.Key.of("skep-without-executor", Metadata.ASCII_STRING_MARSHALLER);

    private static final int PORT_DEFAULT = 2377;
    private static final int MESSAGE_BYTES_MAX = Integer.MAX_VALUE;

    private final Metadata metadata = new Metadata();
    private final InstantSource clock;
    private final PeerClock managerClock;

    /**
     * Creates a channel factory.
     *
     * @param version the Skep version reported to managers
     * @param withoutExecutor the reason why the node cannot run tasks, or empty
     */
    public ManagerChannels(String version, String withoutExecutor, InstantSource clock) {
        this.clock = clock;
        this.managerClock = new PeerClock(clock);
        metadata.put(SKEP_NODE, version);
        if (!withoutExecutor.isEmpty()) {
            metadata.put(SKEP_WITHOUT_EXECUTOR, withoutExecutor);
        }
    }

    /** Returns the clock of the manager that responded last on any of these channels. */
    public PeerClock managerClock() {
        return managerClock;
    }

    /** Returns a transport to the managers of this node's cluster, with mutual TLS. */
    public ManagerTransport transport(TlsIdentity identity) {
        return address -> connect(address, identity);
    }

    private ManagerTransport.Connection connect(String address, TlsIdentity identity) throws IOException {
        String name = NodeIdentity.MANAGER_NAME;
        SslContext tls = tls().trustManager(identity.serverTrust(name))
                .keyManager(identity.keyManager())
                .build();
        try {
            return ManagerTransport.Connection.of(open(address, name, tls));
        } catch (IllegalArgumentException e) {
            throw new IOException("invalid manager address \"" + address + "\": expected HOST:PORT", e);
        }
    }

    /** Trusts any server. Only for downloading a root certificate that is then verified against a join token. */
    public ManagedChannel unverified(String address) throws SSLException {
        return open(
                address,
                NodeIdentity.CA_NAME,
                tls().trustManager(TlsIdentity.unverifiedServerTrust()).build());
    }

    /** Verifies the manager against the root, and presents no client certificate. */
    public ManagedChannel anonymous(String address, TrustRoot root) throws SSLException {
        TlsIdentity identity = TlsIdentity.ofNode(TlsMaterial.anonymous(root), clock);
        return open(
                address,
                NodeIdentity.CA_NAME,
                tls().trustManager(identity.serverTrust(NodeIdentity.CA_NAME)).build());
    }

    /**
     * Verifies a manager of this node's cluster, and presents the node certificate.
     *
     * @param name the DNS name that the manager's certificate must contain
     */
    public ManagedChannel authenticated(String address, TlsIdentity identity, String name) throws SSLException {
        return open(address, identity, name, identity.serverTrust(name));
    }

    /**
     * Like {@link #authenticated}, but accepts an expired manager certificate: that manager may be the only one, and
     * the issued certificate is verified separately.
     */
    public ManagedChannel forRenewal(String address, TlsIdentity identity) throws SSLException {
        return open(
                address,
                identity,
                NodeIdentity.MANAGER_NAME,
                identity.serverTrustAllowingExpired(NodeIdentity.MANAGER_NAME));
    }

    private ManagedChannel open(String address, TlsIdentity identity, String name, X509ExtendedTrustManager trust)
            throws SSLException {
        return open(
                address,
                name,
                tls().trustManager(trust).keyManager(identity.keyManager()).build());
    }

    private static SslContextBuilder tls() {
        return BoringSsl.client()
                .ciphers(Http2SecurityUtil.CIPHERS, SupportedCipherSuiteFilter.INSTANCE)
                .applicationProtocolConfig(new ApplicationProtocolConfig(
                        ApplicationProtocolConfig.Protocol.ALPN,
                        ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
                        ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT,
                        ApplicationProtocolNames.HTTP_2));
    }

    private ManagedChannel open(String address, String name, SslContext tls) {
        InetSocketAddress target = parse(address);
        TlsFailureInterceptor failure = new TlsFailureInterceptor();
        return NettyChannelBuilder.forAddress(target)
                .overrideAuthority(name)
                .usePlaintext()
                .eventLoopGroup(ManagerSockets.LOOP)
                .channelFactory(() -> newTlsChannel(tls, name, target.getPort(), failure))
                .intercept(MetadataUtils.newAttachHeadersInterceptor(metadata), managerClock, failure)
                .maxInboundMessageSize(MESSAGE_BYTES_MAX)
                .intercept(new EagerParsingInterceptor())
                .disableRetry()
                .directExecutor()
                .build();
    }

    private static Channel newTlsChannel(SslContext tls, String name, int port, TlsFailureInterceptor failure) {
        Channel channel = ManagerSockets.open();
        SslHandler handler = tls.newHandler(channel.alloc(), name, port);
        channel.pipeline().addLast(new BulkTuner(ManagerChannels::acceptLargeFrames), handler, failure.recorder());
        return channel;
    }

    /** gRPC has no option for the frame size. */
    private static void acceptLargeFrames(ChannelPipeline pipeline) {
        ChannelHandlerContext context = pipeline.context(Http2ConnectionHandler.class);
        if (context != null && context.handler() instanceof Http2ConnectionHandler http2) {
            var _ = http2.encoder()
                    .writeSettings(
                            context, new Http2Settings().maxFrameSize(BulkTuner.FRAME_BYTES), context.newPromise());
            context.flush();
        }
    }

    /** Parses host:port, with 2377 as the default port, and resolves the host name. */
    public static InetSocketAddress parse(String address) {
        return HostAndPort.parse(address, PORT_DEFAULT).resolve();
    }
}
