package io.skep.manager.rpc;

import com.google.common.net.HostAndPort;
import io.grpc.ConnectivityState;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.tls.TlsIdentity;
import io.skep.wire.rpc.EagerParsingInterceptor;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps one shared gRPC channel to each other manager.
 *
 * <p>A peer is authenticated by its certificate, not by its address. Keepalive pings detect an unreachable peer while
 * calls are open. They do not cover a peer that vanishes between the TLS handshake and its first HTTP/2 frame, for
 * which gRPC waits for ever, so a channel that stays without a connection is replaced. Thread-safe.
 */
public final class NettyPeerChannels implements PeerChannels, AutoCloseable {
    private static final int KEEPALIVE_SECONDS = 2;
    private static final int CONNECT_MILLIS = 2000;
    private static final int PROBE_MILLIS = 1000;
    private static final int INBOUND_BYTES_MAX = 16 << 20;
    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    /** Below the time that a command waits for the leader, and enough for a handshake on a slow host. */
    static final Duration READY_TIMEOUT = Duration.ofSeconds(10);

    /**
     * A manager's channel.
     *
     * @param connectingNanos since when callers have found it without a connection, or null
     */
    private record Peer(
            String address,
            ManagedChannel channel,
            @Nullable Long connectingNanos) {}

    private final TlsIdentity identity;
    private final EventLoopGroup eventLoops;
    private final Executor executor;
    private final Deadline.Ticker ticker;
    private final Map<String, Peer> peers = new HashMap<>();
    private boolean closed;

    public NettyPeerChannels(
            TlsIdentity identity, EventLoopGroup eventLoops, Executor executor, Deadline.Ticker ticker) {
        this.ticker = ticker;
        this.identity = identity;
        this.eventLoops = eventLoops;
        this.executor = executor;
    }

    /** Returns the channel to a manager. A failed channel reconnects immediately. */
    @Override
    public ManagedChannel to(String nodeId, String address) {
        Peer known;
        Peer current;
        synchronized (this) {
            if (closed) {
                throw new IllegalStateException("this manager is stopping");
            }
            long now = ticker.nanoTime();
            known = peers.get(nodeId);
            if (known == null || !known.address().equals(address)) {
                current = new Peer(address, open(nodeId, address), null);
            } else if (isUsable(known.channel())) {
                current = new Peer(address, known.channel(), null);
            } else {
                long since = Objects.requireNonNullElse(known.connectingNanos(), now);
                current = now - since < READY_TIMEOUT.toNanos()
                        ? new Peer(address, known.channel(), since)
                        : new Peer(address, open(nodeId, address), null);
            }
            peers.put(nodeId, current);
        }
        // Outside the lock: both may run the callbacks of calls.
        if (known != null && !known.channel().equals(current.channel())) {
            known.channel().shutdownNow();
        }
        current.channel().resetConnectBackoff();
        return current.channel();
    }

    @Override
    public ManagedChannel existingOrTo(String nodeId, String address) {
        Peer known;
        synchronized (this) {
            known = peers.get(nodeId);
        }
        if (known == null || known.channel().getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
            return to(nodeId, address);
        }
        return to(nodeId, known.address());
    }

    private static boolean isUsable(ManagedChannel channel) {
        ConnectivityState state = channel.getState(false);
        return state == ConnectivityState.READY || state == ConnectivityState.IDLE;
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
                .maxInboundMessageSize(INBOUND_BYTES_MAX)
                .keepAliveTime(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
                .keepAliveTimeout(KEEPALIVE_SECONDS, TimeUnit.SECONDS)
                .withOption(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS)
                .intercept(new EagerParsingInterceptor())
                .disableRetry()
                .build();
    }

    /** Waits briefly for the channels to end: a response that the executor rejects would never release its buffers. */
    @Override
    public void close() {
        List<ManagedChannel> channels;
        synchronized (this) {
            closed = true;
            channels = peers.values().stream().map(Peer::channel).toList();
            peers.clear();
        }
        channels.forEach(ManagedChannel::shutdownNow);
        long endNanos = System.nanoTime() + CLOSE_TIMEOUT.toNanos();
        try {
            for (ManagedChannel channel : channels) {
                channel.awaitTermination(endNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
