package io.skep.network.service;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.IoEvent;
import io.netty.channel.IoEventLoop;
import io.netty.channel.IoRegistration;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.epoll.EpollIoHandle;
import io.netty.channel.epoll.EpollIoOps;
import io.netty.channel.socket.DatagramChannel;
import io.netty.channel.socket.DatagramPacket;
import io.netty.channel.unix.FileDescriptor;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.handler.timeout.IdleStateHandler;
import io.skep.linux.LinuxDatagrams;
import io.skep.linux.LinuxDatagrams.AddressPair;
import io.skep.linux.LinuxDatagrams.Datagram;
import java.io.Closeable;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A userland proxy for one UDP port. It sends each reply from the address that the client sent to, because clients
 * accept no other. Netty cannot set the source address of a datagram, so the listening socket is read and written
 * directly.
 *
 * <p>Each client gets its own socket to the target, which identifies its replies. The socket is closed
 * {@link #IDLE_SECONDS} after the last packet. Everything runs on one event loop.
 */
final class UdpRelay implements EpollIoHandle, Closeable {
    private static final Logger LOG = LoggerFactory.getLogger(UdpRelay.class);
    private static final int IDLE_SECONDS = 90;
    private static final int PACKET_BYTES_MAX = 65_535;

    /** The most packets to read before yielding the event loop. */
    private static final int PACKETS_AT_ONCE = 16;

    private final FileDescriptor socket;
    private final IoEventLoop loop;
    private final int clientsMax;
    private final BiFunction<AddressPair, ChannelHandler, ChannelFuture> connect;
    private final IoRegistration registration;
    private final Map<AddressPair, ChannelFuture> clients = new HashMap<>();

    /**
     * Starts forwarding.
     *
     * @param descriptor the listening socket, which is closed with this
     * @param connect opens a socket to the target, with the handler for its replies
     */
    UdpRelay(
            int descriptor,
            IoEventLoop loop,
            int clientsMax,
            BiFunction<AddressPair, ChannelHandler, ChannelFuture> connect)
            throws IOException {
        this.socket = new FileDescriptor(descriptor);
        this.loop = loop;
        this.clientsMax = clientsMax;
        this.connect = connect;
        LinuxDatagrams.enablePacketInfo(descriptor);
        registration = loop.register(this).syncUninterruptibly().getNow();
        registration.submit(EpollIoOps.EPOLLIN);
    }

    @Override
    public FileDescriptor fd() {
        return socket;
    }

    @Override
    public void handle(IoRegistration registered, IoEvent event) {
        try {
            for (int i = 0; i < PACKETS_AT_ONCE; i++) {
                Optional<Datagram> received = LinuxDatagrams.receiveNow(socket.intValue(), PACKET_BYTES_MAX);
                if (received.isEmpty()) {
                    return;
                }
                forward(received.get());
            }
        } catch (IOException e) {
            LOG.debug("port relay: dropped a UDP packet: {}", e.getMessage());
        }
    }

    private void forward(Datagram packet) {
        ChannelFuture to = clients.get(packet.addresses());
        if (to == null) {
            if (clients.size() >= clientsMax) {
                return;
            }
            to = connect.apply(packet.addresses(), new ReplyInitializer(packet.addresses()));
            clients.put(packet.addresses(), to);
            var _ = to.channel().closeFuture().addListener(closed -> clients.remove(packet.addresses()));
        }
        var _ = to.addListener((ChannelFutureListener) connected -> {
            var _ = connected.channel().writeAndFlush(Unpooled.wrappedBuffer(packet.content()));
        });
    }

    /** Forwards the target's replies to one client. */
    private final class ReplyInitializer extends ChannelInitializer<DatagramChannel> {
        private final AddressPair client;

        ReplyInitializer(AddressPair client) {
            this.client = client;
        }

        @Override
        protected void initChannel(DatagramChannel server) {
            server.pipeline()
                    .addLast(new IdleStateHandler(0, 0, IDLE_SECONDS))
                    .addLast(new SimpleChannelInboundHandler<DatagramPacket>() {
                        @Override
                        protected void channelRead0(ChannelHandlerContext context, DatagramPacket packet)
                                throws IOException {
                            if (socket.isOpen()) {
                                LinuxDatagrams.reply(socket.intValue(), client, ByteBufUtil.getBytes(packet.content()));
                            }
                        }

                        @Override
                        public void userEventTriggered(ChannelHandlerContext context, Object event) {
                            if (event instanceof IdleStateEvent) {
                                var _ = context.close();
                            }
                        }

                        @Override
                        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
                            var _ = context.close();
                        }
                    });
        }
    }

    /** Frees the port. */
    @Override
    public void close() {
        var _ = loop.submit(() -> {
                    registration.cancel();
                    socket.close();
                    List.copyOf(clients.values()).forEach(client -> {
                        var _ = client.channel().close();
                    });
                    return true;
                })
                .syncUninterruptibly();
    }
}
