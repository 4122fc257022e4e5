package io.skep.network.service;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.unix.DomainSocketAddress;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Pins what the port relay and the API server need from Netty's epoll transport; version 4.2.17 broke such connections.
 */
class HalfClosedChannelTest {
    private static final int BYTES = 1 << 20;

    private final EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
    private final CompletableFuture<Channel> accepted = new CompletableFuture<>();
    private final CompletableFuture<byte[]> received = new CompletableFuture<>();
    private final CompletableFuture<Boolean> firstRead = new CompletableFuture<>();
    private UnixDomainSocketAddress address;

    @BeforeEach
    void listen(@TempDir Path directory) {
        address = UnixDomainSocketAddress.of(directory.resolve("socket"));
        new ServerBootstrap()
                .group(loop)
                .channel(EpollServerDomainSocketChannel.class)
                .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
                .childOption(ChannelOption.AUTO_READ, false)
                .childHandler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        channel.pipeline().addLast(new Reader(received));
                        accepted.complete(channel);
                    }
                })
                .bind(new DomainSocketAddress(address.getPath().toString()))
                .syncUninterruptibly();
    }

    @AfterEach
    void end() {
        loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
    }

    @Test
    void readsDataSentBeforeHalfCloseWhenReadingResumes() throws Exception {
        try (SocketChannel client = SocketChannel.open(address)) {
            client.write(ByteBuffer.wrap(new byte[100_000]));
            client.shutdownOutput();
            Channel channel = accepted.get(10, TimeUnit.SECONDS);
            // The half-close makes Netty read once, although reading is paused.
            firstRead.get(10, TimeUnit.SECONDS);
            channel.eventLoop().submit(() -> channel.config().setAutoRead(true)).get();
            assertArrayEquals(new byte[100_000], received.get(10, TimeUnit.SECONDS));
        }
    }

    @Test
    void slowHalfClosedClientReceivesAllData() throws Exception {
        try (SocketChannel client = SocketChannel.open(address)) {
            client.shutdownOutput();
            Channel channel = accepted.get(10, TimeUnit.SECONDS);
            channel.config().setAutoRead(true);
            received.get(10, TimeUnit.SECONDS);
            var written = channel.writeAndFlush(channel.alloc().buffer(BYTES).writeZero(BYTES));
            ByteBuffer into = ByteBuffer.allocate(BYTES);
            while (into.hasRemaining() && client.read(into) >= 0) {}
            assertTrue(written.await(10, TimeUnit.SECONDS) && !into.hasRemaining());
        }
    }

    @Test
    void closedClientDoesNotSpinEventLoop() throws Exception {
        SocketChannel.open(address).close();
        Channel channel = accepted.get(10, TimeUnit.SECONDS);
        channel.config().setAutoRead(true);
        received.get(10, TimeUnit.SECONDS);
        long thread = channel.eventLoop()
                .submit(() -> Thread.currentThread().threadId())
                .get();
        var threads = ManagementFactory.getThreadMXBean();
        long before = threads.getThreadCpuTime(thread);
        assertThrows(TimeoutException.class, () -> channel.closeFuture().get(300, TimeUnit.MILLISECONDS));
        Duration used = Duration.ofNanos(threads.getThreadCpuTime(thread) - before);
        assertTrue(used.toMillis() < 30, () -> "the event loop used " + used + " of 300 ms");
    }

    /** Collects the received data until the peer shuts down its output. */
    private final class Reader extends SimpleChannelInboundHandler<ByteBuf> {
        private final ByteArrayOutputStream all = new ByteArrayOutputStream();
        private final CompletableFuture<byte[]> whole;

        Reader(CompletableFuture<byte[]> whole) {
            this.whole = whole;
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, ByteBuf bytes) throws IOException {
            bytes.readBytes(all, bytes.readableBytes());
            firstRead.complete(true);
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event == ChannelInputShutdownEvent.INSTANCE) {
                whole.complete(all.toByteArray());
            }
        }
    }
}
