package io.skep.manager.rpc;

import io.grpc.Deadline;
import io.grpc.netty.NettyServerBuilder;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.epoll.EpollTcpInfo;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Monitors node connections on Linux through {@code TCP_INFO}, which reports when the peer last responded.
 *
 * <p>The kernel sends a keepalive probe every second on each idle connection. The statistics are read on demand, so a
 * thousand idle connections cost the manager only those reads.
 */
public final class TcpLivenessMonitor {
    private static final int PROBE_SECONDS = 1;

    /** A connection is closed after this long without a response, even with data in flight. */
    private static final int UNANSWERED_MILLIS = 15_000;

    /** With one probe per second, a response is overdue after this long. */
    private static final long LATE_MILLIS = 1_200;

    private final Deadline.Ticker ticker;

    /** The accepted connections by remote address. */
    private final ConcurrentHashMap<SocketAddress, EpollSocketChannel> accepted = new ConcurrentHashMap<>();

    public TcpLivenessMonitor(Deadline.Ticker ticker) {
        this.ticker = ticker;
    }

    /** Enables keepalive on a server's connections and registers them. */
    public void watch(NettyServerBuilder server) {
        server.channelFactory(() -> {
                    EpollServerSocketChannel channel = new EpollServerSocketChannel();
                    channel.pipeline().addLast(new AcceptHandler());
                    return channel;
                })
                .withChildOption(ChannelOption.SO_KEEPALIVE, true)
                .withChildOption(EpollChannelOption.TCP_KEEPIDLE, PROBE_SECONDS)
                .withChildOption(EpollChannelOption.TCP_KEEPINTVL, PROBE_SECONDS)
                .withChildOption(EpollChannelOption.TCP_USER_TIMEOUT, UNANSWERED_MILLIS);
    }

    /** Returns the liveness of the connection from an address; null for a local peer, which shares this kernel. */
    @Nullable
    public ConnectionLiveness from(InetSocketAddress remote) {
        EpollSocketChannel channel = accepted.get(remote);
        if (channel == null || channel.localAddress().getAddress().equals(remote.getAddress())) {
            return null;
        }
        TcpLiveness link = new TcpLiveness(channel);
        var _ = channel.closeFuture().addListener(closed -> link.closed());
        return link;
    }

    /** Registers each accepted connection before anything is read from it. */
    private final class AcceptHandler extends ChannelInboundHandlerAdapter {
        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            EpollSocketChannel channel = (EpollSocketChannel) message;
            SocketAddress remote = channel.remoteAddress();
            accepted.put(remote, channel);
            channel.pipeline().addFirst(ManagerTls.bulkTuner());
            var _ = channel.closeFuture().addListener(closed -> accepted.remove(remote, channel));
            context.fireChannelRead(message);
        }
    }

    private final class TcpLiveness implements ConnectionLiveness {
        private final EpollSocketChannel channel;
        private volatile long closedNanos;
        private volatile boolean closed;
        private volatile long lastSilenceMillis;

        /** The retransmission count at the last check. */
        private volatile int repetitions;

        TcpLiveness(EpollSocketChannel channel) {
            this.channel = channel;
        }

        private void closed() {
            closedNanos = ticker.nanoTime();
            closed = true;
        }

        @Override
        public boolean isOpen() {
            return !closed;
        }

        @Override
        public boolean hasExited() {
            // Otherwise this side has given up on it.
            return closed && lastSilenceMillis < UNANSWERED_MILLIS / 2;
        }

        @Override
        public long idleNanos() {
            if (closed) {
                return ticker.nanoTime() - closedNanos;
            }
            try {
                return TimeUnit.MILLISECONDS.toNanos(silentMillis(channel));
            } catch (ChannelException e) {
                // It was closed just now.
                return 0;
            }
        }

        private long silentMillis(EpollSocketChannel open) {
            EpollTcpInfo known = open.tcpInfo();
            long silent = Math.min(known.lastAckRecv(), known.lastDataRecv());
            lastSilenceMillis = silent;
            if (silent < LATE_MILLIS) {
                repetitions = 0;
                return silent;
            }
            if (known.unacked() == 0) {
                // Setting TCP_KEEPIDLE again sends a probe immediately; otherwise there is only one per second.
                open.config().setTcpKeepIdle(PROBE_SECONDS);
                return silent;
            }
            int answerable = Math.min(repetitions, known.backoff());
            repetitions = known.backoff();
            return provenSilenceMillis(silent, known.rto(), known.backoff(), answerable);
        }
    }

    /**
     * Unacknowledged data acts as the probe, but is retransmitted with exponential backoff. Only the time up to the
     * last retransmission that could have been acknowledged counts.
     */
    static long provenSilenceMillis(long silentMillis, long timeoutMicros, int backoff, int answerable) {
        long repeatedMillis = TimeUnit.MICROSECONDS.toMillis((timeoutMicros >> backoff) * ((1L << answerable) - 1));
        // An ICMP error undoes the backoff, and a local drop causes none, but the data is still sent once per timeout.
        long atLeast = silentMillis - TimeUnit.MICROSECONDS.toMillis(timeoutMicros) - LATE_MILLIS;
        return Math.min(silentMillis, Math.max(atLeast, LATE_MILLIS + repeatedMillis));
    }
}
