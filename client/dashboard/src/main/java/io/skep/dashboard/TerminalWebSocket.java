package io.skep.dashboard;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseEncoder;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.websocketx.BinaryWebSocketFrame;
import io.netty.handler.codec.http.websocketx.CloseWebSocketFrame;
import io.netty.handler.codec.http.websocketx.PingWebSocketFrame;
import io.netty.handler.codec.http.websocketx.PongWebSocketFrame;
import io.netty.handler.codec.http.websocketx.WebSocket13FrameDecoder;
import io.netty.handler.codec.http.websocketx.WebSocket13FrameEncoder;
import io.netty.handler.codec.http.websocketx.WebSocketFrame;
import io.skep.http.HeapChannels;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;

/**
 * Bridges a terminal between a browser and the daemon. The Docker API hijacks the connection for a raw byte stream,
 * which a browser cannot request, so the browser opens a WebSocket at the same path and its messages carry the bytes.
 */
final class TerminalWebSocket {
    private static final Pattern TERMINALS =
            Pattern.compile("/v1\\.[0-9]+/(exec/[^/?]+/start|containers/[^/?]+/attach\\?[^#]*)");
    private static final String WEB_SOCKET_ID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    private static final int FRAME_BYTES_MAX = 1 << 20;
    private static final int REASON_BYTES_MAX = 120;

    /**
     * The close code for a request that the daemon rejected; the close reason has the error. Codes from 4000 are for
     * applications.
     */
    private static final int REFUSED = 4000;

    private final Socket browser;
    private final EmbeddedChannel incoming = HeapChannels.of(new WebSocket13FrameDecoder(true, false, FRAME_BYTES_MAX));
    private final EmbeddedChannel outgoing = HeapChannels.of(new WebSocket13FrameEncoder(false));
    private final CompletableFuture<OutputStream> engine = new CompletableFuture<>();

    TerminalWebSocket(Socket browser) {
        this.browser = browser;
    }

    /** Whether the request is a WebSocket upgrade for an exec or attach endpoint. */
    static boolean isTerminalUpgrade(HttpRequest request, String uri) {
        return request.method().equals(HttpMethod.GET)
                && request.headers().containsValue(HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET, true)
                && "13".equals(request.headers().get(HttpHeaderNames.SEC_WEBSOCKET_VERSION))
                && request.headers().contains(HttpHeaderNames.SEC_WEBSOCKET_KEY)
                && TERMINALS.matcher(uri).matches();
    }

    /** Returns the request that makes the daemon hijack the connection. */
    static FullHttpRequest hijackRequest(String uri) {
        byte[] body = "{\"Detach\":false,\"Tty\":true}".getBytes(StandardCharsets.UTF_8);
        FullHttpRequest question =
                new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.POST, uri, Unpooled.wrappedBuffer(body));
        question.headers()
                .set(HttpHeaderNames.HOST, "engine")
                .set(HttpHeaderNames.USER_AGENT, "skep-dashboard")
                .set(HttpHeaderNames.CONTENT_TYPE, HttpHeaderValues.APPLICATION_JSON)
                .set(HttpHeaderNames.CONTENT_LENGTH, body.length)
                .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.UPGRADE)
                .set(HttpHeaderNames.UPGRADE, "tcp");
        return question;
    }

    /** Relays between the browser and the daemon until either disconnects. */
    void bridge(HttpRequest request, EngineConnectionPool.Response answer) throws IOException {
        accept(String.valueOf(request.headers().get(HttpHeaderNames.SEC_WEBSOCKET_KEY)));
        if (answer.head().status().code() != 101) {
            close(REFUSED, answer.errorBody());
            return;
        }
        engine.complete(answer.connection().output());
        for (Object part = answer.next(); part != null; part = answer.next()) {
            ByteBuf bytes = part instanceof HttpContent content ? content.content() : (ByteBuf) part;
            if (bytes.isReadable()) {
                send(new BinaryWebSocketFrame(bytes));
            }
        }
        close(1000, "");
    }

    private void accept(String key) throws IOException {
        FullHttpResponse response =
                new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.SWITCHING_PROTOCOLS);
        response.headers()
                .set(HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET)
                .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.UPGRADE)
                .set(HttpHeaderNames.SEC_WEBSOCKET_ACCEPT, acceptKey(key));
        EmbeddedChannel http = HeapChannels.of(new HttpResponseEncoder());
        http.writeOutbound(response);
        write(http);
    }

    /** Computes {@code Sec-WebSocket-Accept}, for which RFC 6455 requires SHA-1. */
    private static String acceptKey(String key) {
        try {
            byte[] digest = MessageDigest.getInstance("SHA-1")
                    .digest((key + WEB_SOCKET_ID).getBytes(StandardCharsets.US_ASCII));
            return Base64.getEncoder().encodeToString(digest);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    private void close(int code, String reason) throws IOException {
        String text = reason;
        while (text.getBytes(StandardCharsets.UTF_8).length > REASON_BYTES_MAX) {
            text = text.substring(0, text.length() - 1);
        }
        send(new CloseWebSocketFrame(code, text));
    }

    private synchronized void send(WebSocketFrame frame) throws IOException {
        outgoing.writeOutbound(frame);
        write(outgoing);
    }

    private void write(EmbeddedChannel channel) throws IOException {
        for (ByteBuf bytes = channel.readOutbound(); bytes != null; bytes = channel.readOutbound()) {
            browser.getOutputStream().write(ByteBufUtil.getBytes(bytes));
            bytes.release();
        }
    }

    /** Handles bytes that the browser sent after its upgrade request. */
    void received(byte[] buffer, int count) throws IOException {
        try {
            incoming.writeInbound(Unpooled.copiedBuffer(buffer, 0, count));
        } finally {
            // The decoder responds to an invalid frame with a close frame, which is not from the channel's allocator.
            incoming.releaseOutbound();
        }
        for (WebSocketFrame frame = incoming.readInbound(); frame != null; frame = incoming.readInbound()) {
            switch (frame) {
                case PingWebSocketFrame ping ->
                    send(new PongWebSocketFrame(ping.content().retain()));
                case CloseWebSocketFrame _ -> throw new IOException("the browser closed the WebSocket");
                case PongWebSocketFrame _ -> {}
                default -> type(ByteBufUtil.getBytes(frame.content()));
            }
            frame.release();
        }
    }

    private void type(byte[] typed) throws IOException {
        try {
            OutputStream line = engine.join();
            line.write(typed);
            line.flush();
        } catch (CancellationException e) {
            throw new IOException("the terminal was not opened", e);
        }
    }

    /** Unblocks any input that is waiting for the daemon connection. */
    void cancel() {
        engine.cancel(false);
    }
}
