package io.skep.api;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.http.websocketx.BinaryWebSocketFrame;
import io.netty.handler.codec.http.websocketx.CloseWebSocketFrame;
import io.netty.handler.codec.http.websocketx.PingWebSocketFrame;
import io.netty.handler.codec.http.websocketx.PongWebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocket13FrameDecoder;
import io.netty.handler.codec.http.websocketx.WebSocket13FrameEncoder;
import io.netty.handler.codec.http.websocketx.WebSocketCloseStatus;
import io.netty.handler.codec.http.websocketx.WebSocketDecoderConfig;
import io.netty.handler.codec.http.websocketx.WebSocketFrame;
import io.netty.util.ReferenceCountUtil;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;

/**
 * Adds WebSocket framing (RFC 6455) to a hijacked connection. An empty write, which marks the end of a hijacked stream,
 * sends a close frame.
 */
final class WebSocketFrames extends ChannelDuplexHandler {
    /** The GUID for Sec-WebSocket-Accept (RFC 6455, section 1.3). */
    private static final String MAGIC = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";

    private static final int FRAME_BYTES_MAX = 1 << 20;

    private WebSocketFrames() {}

    /** Inserts the WebSocket codecs before the named handler. */
    static void addBefore(ChannelPipeline pipeline, String handler) {
        WebSocketDecoderConfig config = WebSocketDecoderConfig.newBuilder()
                .maxFramePayloadLength(FRAME_BYTES_MAX)
                .build();
        pipeline.addBefore(handler, "frames-in", new WebSocket13FrameDecoder(config));
        pipeline.addBefore(handler, "frames-out", new WebSocket13FrameEncoder(false));
        pipeline.addBefore(handler, "frames", new WebSocketFrames());
    }

    /** Returns the Sec-WebSocket-Accept value for a client's key. */
    static String accept(String key) {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-1").digest((key + MAGIC).getBytes(StandardCharsets.US_ASCII));
            return Base64.getEncoder().encodeToString(hash);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("SHA-1 is unavailable", e);
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        switch (message) {
            case PingWebSocketFrame ping -> {
                var _ = context.writeAndFlush(new PongWebSocketFrame(ping.content()));
            }
            // Echo the close frame, then close the connection.
            case CloseWebSocketFrame close -> {
                var _ = context.writeAndFlush(close).addListener(ChannelFutureListener.CLOSE);
            }
            case PongWebSocketFrame pong -> pong.release();
            case WebSocketFrame frame -> context.fireChannelRead(frame.content());
            default -> ReferenceCountUtil.release(message);
        }
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
        ByteBuf bytes = (ByteBuf) message;
        if (bytes.isReadable()) {
            var _ = context.write(new BinaryWebSocketFrame(bytes), promise);
        } else {
            bytes.release();
            var _ = context.write(new CloseWebSocketFrame(WebSocketCloseStatus.NORMAL_CLOSURE), promise);
        }
    }
}
