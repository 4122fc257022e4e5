package io.skep.builder.buildkit.session;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.local.LocalAddress;
import io.netty.channel.local.LocalChannel;
import io.netty.channel.local.LocalServerChannel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * Connects an upgraded HTTP connection to an in-process gRPC server or channel.
 *
 * <p>Data for the client is read one chunk at a time, so a slow client applies backpressure to gRPC.
 */
public final class GrpcBridge extends ChannelInboundHandlerAdapter {
    /** Reads never return an empty chunk, so one can mark the end of the stream. */
    private static final int END_LENGTH = 0;

    private static final int TOGETHER_BYTES = 64 << 10;

    private final ByteStream stream;
    private final BlockingQueue<byte[]> pieces = new LinkedBlockingQueue<>();

    private GrpcBridge(ByteStream stream) {
        this.stream = stream;
    }

    /** Connects a client to an in-process gRPC server. Returns when either side disconnects. */
    public static void toServer(ByteStream stream, LocalAddress server, EventLoopGroup loops)
            throws IOException, InterruptedException {
        GrpcBridge bridge = new GrpcBridge(stream);
        Channel channel = new Bootstrap()
                .group(loops)
                .channel(LocalChannel.class)
                .option(ChannelOption.AUTO_READ, false)
                .handler(bridge)
                .connect(server)
                .sync()
                .channel();
        bridge.pump(channel);
    }

    /** Exposes a client connection to one in-process gRPC channel, which connects to the result's local address. */
    public static Channel toClient(ByteStream stream, EventLoopGroup loops) throws InterruptedException {
        return new ServerBootstrap()
                .group(loops)
                .channel(LocalServerChannel.class)
                .childOption(ChannelOption.AUTO_READ, false)
                .childHandler(new ChannelInboundHandlerAdapter() {
                    @Override
                    public void handlerAdded(ChannelHandlerContext context) {
                        GrpcBridge bridge = new GrpcBridge(stream);
                        context.pipeline().addLast(bridge);
                        Thread.ofVirtual().name("build-session").start(() -> {
                            try {
                                bridge.pump(context.channel());
                            } catch (IOException e) {
                                // The client has disconnected; gRPC sees its channel close.
                            } catch (InterruptedException e) {
                                Thread.currentThread().interrupt();
                            }
                        });
                    }
                })
                .bind(LocalAddress.ANY)
                .sync()
                .channel();
    }

    private void pump(Channel channel) throws IOException, InterruptedException {
        Thread writer = Thread.ofVirtual().name("build-bridge").start(() -> write(channel));
        try {
            channel.read();
            byte[] bytes;
            int unawaitedBytes = 0;
            while ((bytes = stream.read()) != null && channel.isActive()) {
                ChannelFuture written = channel.writeAndFlush(Unpooled.wrappedBuffer(bytes));
                unawaitedBytes += bytes.length;
                if (unawaitedBytes >= TOGETHER_BYTES) {
                    written.await();
                    unawaitedBytes = 0;
                }
            }
        } finally {
            channel.close().await();
            writer.join();
        }
    }

    private void write(Channel channel) {
        try {
            boolean ended = false;
            while (!ended) {
                // gRPC writes each frame in several small pieces.
                ByteArrayOutputStream together = new ByteArrayOutputStream();
                for (byte[] piece = pieces.take();
                        piece != null;
                        piece = together.size() < TOGETHER_BYTES ? pieces.poll() : null) {
                    together.writeBytes(piece);
                    ended |= piece.length == END_LENGTH;
                }
                if (together.size() > 0) {
                    stream.write(together.toByteArray());
                }
                channel.read();
            }
        } catch (IOException e) {
            var _ = channel.close();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        ByteBuf bytes = (ByteBuf) message;
        byte[] piece = new byte[bytes.readableBytes()];
        bytes.readBytes(piece);
        bytes.release();
        pieces.add(piece);
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        pieces.add(new byte[END_LENGTH]);
    }
}
