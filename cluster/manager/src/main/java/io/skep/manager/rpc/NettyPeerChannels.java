package io.skep.manager.rpc;

import com.google.common.net.HostAndPort;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.PeerClock;
import io.skep.certs.tls.TlsIdentity;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * Keeps one shared gRPC channel to each other manager.
 *
 * <p>A peer is authenticated by its certificate, not by its address. Keepalive pings detect an unreachable peer while
 * calls are open. Thread-safe.
 */
public final class NettyPeerChannels implements PeerChannels, AutoCloseable {
    private static final int KEEPALIVE_SECONDS = 2;
    private static final int CONNECT_MILLIS = 2000;
    private static final int PROBE_MILLIS = 1000;
    private static final int INBOUND_BYTES_MAX = 16 << 20;

    private record Peer(String address, ManagedChannel channel) {}

    private final TlsIdentity identity;
    private final EventLoopGroup eventLoops;
    private final Executor executor;
    private final PeerClock leaderClock;
    private final Map<String, Peer> peers = new HashMap<>();
    private boolean closed;

    public NettyPeerChannels(TlsIdentity identity, EventLoopGroup eventLoops, Executor executor) {
        this.identity = identity;
        this.eventLoops = eventLoops;
        this.executor = executor;
        this.leaderClock = new PeerClock(identity.clock());
    }

    /** The time of the leader, which answers the commands that are sent on these channels. */
    public PeerClock leaderClock() {
        return leaderClock;
    }

    /** Returns the channel to a manager. One that failed before tries again at once. */
    @Override
    public synchronized ManagedChannel to(String nodeId, String address) {
        if (closed) {
            throw new IllegalStateException("this manager is stopping");
        }
        Peer known = peers.get(nodeId);
        if (known != null && known.address().equals(address)) {
            known.channel().resetConnectBackoff();
            return known.channel();
        }
        if (known != null) {
            known.channel().shutdownNow();
        }
        Peer made = new Peer(address, open(nodeId, address));
        peers.put(nodeId, made);
        return made.channel();
    }

    /** Implements {@link PeerProbe}. */
    public CompletableFuture<PeerProbe.Result> probe(String address) {
        CompletableFuture<PeerProbe.Result> answer = new CompletableFuture<>();
        executor.execute(() -> answer.complete(connect(address)));
        return answer;
    }

    private static PeerProbe.Result connect(String address) {
        HostAndPort target = HostAndPort.fromString(address).withDefaultPort(0);
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(target.getHost(), target.getPort()), PROBE_MILLIS);
            return PeerProbe.Result.ACCEPTED;
        } catch (ConnectException e) {
            return PeerProbe.Result.REFUSED;
        } catch (IOException e) {
            return PeerProbe.Result.NONE;
        }
    }

    /** Ends the connection to a manager, if there is one. */
    public synchronized void disconnect(String nodeId) {
        Peer known = peers.remove(nodeId);
        if (known != null) {
            known.channel().shutdownNow();
        }
    }

    private ManagedChannel open(String name, String address) {
        return NettyChannelBuilder.forTarget("dns:///" + address)
                .eventLoopGroup(eventLoops)
                .channelType(NetworkTransport.best().channel())
                .sslContext(ManagerTls.client(identity, name))
                .overrideAuthority(NodeIdentity.MANAGER_NAME)
                .executor(executor)
                .intercept(leaderClock)
                .maxInboundMessageSize(INBOUND_BYTES_MAX)
                .keepAliveTime(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
                .keepAliveTimeout(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
                .withOption(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS)
                .disableRetry()
                .build();
    }

    @Override
    public synchronized void close() {
        closed = true;
        peers.values().forEach(peer -> peer.channel().shutdownNow());
        peers.clear();
    }
}
