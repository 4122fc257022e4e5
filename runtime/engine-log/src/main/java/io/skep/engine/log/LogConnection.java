package io.skep.engine.log;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.channel.epoll.EpollDomainDatagramChannel;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.concurrent.Future;
import io.skep.linux.HostCertificates;
import io.skep.linux.ReachableAddresses;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A lazily opened connection to a log server. Used by one thread, which blocks while Netty's event loop sends. */
final class LogConnection implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    /** The log server is unreachable; the lines can be sent again later. */
    static final class UnreachableException extends IOException {
        UnreachableException(String text, @Nullable Throwable cause) {
            super(text, cause);
        }
    }

    private static final HostCertificates HOST_CERTIFICATES = new HostCertificates(System.getenv());

    private final ReachableAddresses addresses = new ReachableAddresses(InetAddress::getAllByName);
    private final LogServer server;
    private final EventLoopGroup loops;
    private @Nullable Channel channel;

    LogConnection(LogServer server, EventLoopGroup loops) {
        this.server = server;
        this.loops = loops;
    }

    /**
     * Sends messages and waits until they are written to the socket.
     *
     * @throws UnreachableException if connecting fails
     * @throws IOException if sending fails; the next call reconnects
     */
    void send(List<byte[]> messages) throws IOException, InterruptedException {
        Channel open = channel;
        if (open == null || !open.isActive()) {
            close();
            open = connect();
            channel = open;
        }
        List<ChannelFuture> sent = new ArrayList<>(messages.size());
        for (byte[] message : messages) {
            for (byte[] each : server instanceof LogServer.Gelf ? GelfEncoder.packets(message) : List.of(message)) {
                sent.add(open.write(Unpooled.wrappedBuffer(each)));
            }
        }
        open.flush();
        try {
            for (ChannelFuture each : sent) {
                await(each, "send to " + server.address());
            }
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    private static void await(Future<?> future, String what) throws IOException, InterruptedException {
        if (!future.await(TIMEOUT.toMillis())) {
            throw new IOException("failed to " + what + ": timed out after " + TIMEOUT.toSeconds() + " s");
        }
        if (!future.isSuccess()) {
            throw new IOException("failed to " + what + ": " + future.cause().getMessage(), future.cause());
        }
    }

    private Channel connect() throws IOException, InterruptedException {
        SslContext tls = server instanceof LogServer.Tls encrypted ? tls(encrypted) : null;
        Bootstrap bootstrap = new Bootstrap()
                .group(loops)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, (int) TIMEOUT.toMillis())
                .handler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel made) {
                        if (tls != null && server instanceof LogServer.Tls encrypted) {
                            made.pipeline().addLast(tls.newHandler(made.alloc(), encrypted.host(), encrypted.port()));
                        }
                        made.pipeline().addLast(new DiscardHandler());
                    }
                });
        SocketAddress address = switch (server) {
            case LogServer.Udp udp -> {
                bootstrap.channel(EpollDatagramChannel.class);
                yield address(udp.host(), udp.port());
            }
            case LogServer.Gelf gelf -> {
                bootstrap.channel(EpollDatagramChannel.class);
                yield address(gelf.host(), gelf.port());
            }
            case LogServer.Tcp tcp -> {
                bootstrap.channel(EpollSocketChannel.class);
                yield reachable(tcp.host(), tcp.port());
            }
            case LogServer.Tls encrypted -> {
                bootstrap.channel(EpollSocketChannel.class);
                yield reachable(encrypted.host(), encrypted.port());
            }
            case LogServer.UnixSocket local -> {
                if (local.datagrams()) {
                    bootstrap.channel(EpollDomainDatagramChannel.class);
                } else {
                    bootstrap.channel(EpollDomainSocketChannel.class);
                }
                yield new DomainSocketAddress(local.socket().toString());
            }
        };
        ChannelFuture connected = bootstrap.connect(address);
        Channel made = connected.channel();
        try {
            await(connected, "connect to " + server.address());
            SslHandler handshake = made.pipeline().get(SslHandler.class);
            if (handshake != null) {
                await(handshake.handshakeFuture(), "complete TLS handshake with " + server.address());
            }
            return made;
        } catch (IOException e) {
            var _ = made.close();
            throw new UnreachableException(String.valueOf(e.getMessage()), e);
        }
    }

    private static InetSocketAddress address(String host, int port) throws IOException {
        try {
            return new InetSocketAddress(InetAddress.getByName(host), port);
        } catch (IOException e) {
            throw new UnreachableException("failed to resolve " + host + ": no such host", e);
        }
    }

    private InetSocketAddress reachable(String host, int port) throws IOException {
        try {
            return new InetSocketAddress(addresses.choose(host, port, TIMEOUT), port);
        } catch (UnknownHostException e) {
            throw new UnreachableException("failed to resolve " + host + ": no such host", e);
        } catch (IOException e) {
            throw new UnreachableException("failed to connect to " + server.address() + ": " + e.getMessage(), e);
        }
    }

    /** Reloads the certificates for each connection, because they may have been renewed. */
    private static SslContext tls(LogServer.Tls server) throws IOException {
        SslContextBuilder builder = SslContextBuilder.forClient().endpointIdentificationAlgorithm("HTTPS");
        if (server.skipVerify()) {
            builder.trustManager(InsecureTrustManagerFactory.INSTANCE).endpointIdentificationAlgorithm("");
        } else if (!server.ca().isEmpty()) {
            builder.trustManager(new File(server.ca()));
        } else {
            builder.trustManager(HOST_CERTIFICATES.trust(List.of()));
        }
        try {
            if (!server.certificate().isEmpty() && !server.key().isEmpty()) {
                builder.keyManager(new File(server.certificate()), new File(server.key()));
            }
            return builder.build();
        } catch (IOException | IllegalArgumentException e) {
            throw new UnreachableException(
                    "failed to load TLS certificates for " + server.address() + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        if (channel != null) {
            var _ = channel.close();
            channel = null;
        }
    }

    /** Discards anything that the log server sends. */
    private static final class DiscardHandler extends ChannelInboundHandlerAdapter {
        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            ReferenceCountUtil.release(message);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            var _ = context.close();
        }
    }
}
