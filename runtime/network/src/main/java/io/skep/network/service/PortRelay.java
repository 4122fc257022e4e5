package io.skep.network.service;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.IoEventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.skep.linux.LinuxDatagrams;
import io.skep.network.dns.LanClients;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortReservations;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A userland proxy for a host port, for traffic that kernel NAT cannot handle: from IPv6 clients to IPv4-only targets,
 * and from the host's own {@code [::1]}.
 *
 * <p>Thread-safe. One thread, started with the first relay, moves the data of all relays.
 *
 * <p>Each port allows {@link #CONNECTIONS_MAX} TCP connections or UDP clients. Excess connections are closed, and
 * packets from excess clients are dropped.
 */
public final class PortRelay implements Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(PortRelay.class);
    private static final int CONNECTIONS_MAX = 1024;
    private static final int CONNECT_TIMEOUT_MILLIS = 10_000;
    private static final IoEventLoopGroup LOOP =
            new MultiThreadIoEventLoopGroup(1, new DefaultThreadFactory("relay", true), EpollIoHandler.newFactory());

    private final NetworkNamespace host;
    private final @Nullable InetAddress outsideSource;
    private volatile InetSocketAddress target;
    private final Closeable listening;

    /** The number of open connections. Confined to the relay thread. */
    private int connections;

    /**
     * Starts forwarding.
     *
     * @param port the reserved port; the relay takes ownership of its socket
     * @param target the destination, as seen from the host's namespace
     */
    public PortRelay(NetworkNamespace host, PortReservations.Reservation port, InetSocketAddress target)
            throws IOException {
        this(host, port, target, null);
    }

    /** @param outsideSource the source address for clients that are not on the LAN; null lets the kernel choose */
    PortRelay(
            NetworkNamespace host,
            PortReservations.Reservation port,
            InetSocketAddress target,
            @Nullable InetAddress outsideSource)
            throws IOException {
        this.outsideSource = outsideSource;
        this.host = host;
        this.target = target;
        int descriptor = port.transferSocket();
        listening = port.protocol().equals("udp")
                ? new UdpRelay(descriptor, LOOP.next(), CONNECTIONS_MAX, this::connectUdp)
                : listen(descriptor);
    }

    private Closeable listen(int descriptor) {
        Channel channel = new ServerBootstrap()
                .group(LOOP)
                .channelFactory(() -> new EpollServerSocketChannel(descriptor))
                .childOption(ChannelOption.AUTO_READ, false)
                .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
                .childHandler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel client) {
                        accept(client);
                    }
                })
                .register()
                .channel();
        return () -> {
            var _ = channel.close().syncUninterruptibly();
        };
    }

    private ChannelFuture connectUdp(LinuxDatagrams.AddressPair client, ChannelHandler answers) {
        return new Bootstrap()
                .group(LOOP)
                .channelFactory(() -> socket(EpollDatagramChannel::new))
                .handler(answers)
                .connect(target, source(client.remoteIpv6(), client.localIpv6()));
    }

    private @Nullable InetSocketAddress source(InetAddress client, InetAddress called) {
        return outsideSource == null
                        || LanClients.subnets(List.of(), List.of(called)).stream()
                                .anyMatch(lan -> lan.contains(client))
                ? null
                : new InetSocketAddress(outsideSource, 0);
    }

    /** Changes the target for new connections. */
    public void setTarget(InetSocketAddress next) {
        target = next;
    }

    /** Creates a socket in the host's namespace. */
    private <T> T socket(Supplier<T> constructor) {
        try {
            return host.run(constructor::get);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    // ---- connections

    private void accept(Channel client) {
        if (connections >= CONNECTIONS_MAX) {
            var _ = client.close();
            return;
        }
        connections++;
        var _ = client.closeFuture().addListener(closed -> connections--);
        var _ = new Bootstrap()
                .group(client.eventLoop())
                .channelFactory(() -> socket(EpollSocketChannel::new))
                .option(ChannelOption.AUTO_READ, false)
                .option(ChannelOption.ALLOW_HALF_CLOSURE, true)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_TIMEOUT_MILLIS)
                .handler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel server) {
                        server.pipeline().addLast(new ForwardingHandler(client));
                        client.pipeline().addLast(new ForwardingHandler(server));
                    }
                })
                .connect(
                        target,
                        source(
                                ((InetSocketAddress) client.remoteAddress()).getAddress(),
                                ((InetSocketAddress) client.localAddress()).getAddress()))
                .addListener((ChannelFutureListener) connected -> {
                    if (connected.isSuccess()) {
                        if (((DuplexChannel) client).isInputShutdown()) {
                            var _ = ((DuplexChannel) connected.channel()).shutdownOutput();
                        } else {
                            client.read();
                        }
                        connected.channel().read();
                    } else {
                        LOG.debug("port relay: failed to connect to {}: {}", target, String.valueOf(connected.cause()));
                        var _ = client.close();
                    }
                });
    }

    /** Forwards one direction of a connection, and reads again only after the previous write has completed. */
    private static final class ForwardingHandler extends ChannelInboundHandlerAdapter {
        private final Channel other;

        ForwardingHandler(Channel other) {
            this.other = other;
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            var _ = other.writeAndFlush(message).addListener(written -> {
                if (((DuplexChannel) context.channel()).isInputShutdown()) {
                    return;
                }
                if (written.isSuccess()) {
                    context.read();
                } else {
                    var _ = context.close();
                }
            });
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            // A client may shut down its output before the connection to the target is established.
            if (event == ChannelInputShutdownEvent.INSTANCE && other.isActive()) {
                boolean over = ((DuplexChannel) other).isInputShutdown();
                // The empty write completes after all pending data has been flushed.
                var _ = other.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(written -> {
                    var _ = over ? other.close() : ((DuplexChannel) other).shutdownOutput();
                });
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            var _ = other.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            var _ = context.close();
        }
    }

    /** Releases the port. Established connections continue. */
    @Override
    public void close() throws IOException {
        listening.close();
    }
}
