package io.skep.http;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufInputStream;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.util.Enumeration;
import java.util.NoSuchElementException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One HTTP/1.1 request to the API and its streamed response. The caller owns the connection, and may use it for the
 * next exchange if {@link #isReusable} says so. Not thread-safe; closing the connection ends a blocked read.
 */
public final class ApiExchange {
    private final EngineConnection connection;
    private final EmbeddedChannel http = new EmbeddedChannel(new HttpClientCodec());
    private final byte[] buffer = new byte[1 << 15];
    private @Nullable HttpResponse head;
    private @Nullable IOException readFailure;
    private boolean inputEnded;
    private boolean complete;

    /** Signals that the daemon did not respond. The message is shown to the user. */
    public static final class UnreachableException extends IOException {
        private static final long serialVersionUID = 1;

        private UnreachableException(String message) {
            super(message);
        }
    }

    private ApiExchange(EngineConnection connection) {
        this.connection = connection;
    }

    /**
     * Sends a request whose body is in memory, and reads the head of the response.
     *
     * @param type the media type of the body; not sent if that is empty
     */
    public static ApiExchange send(EngineConnection connection, String method, String path, String type, byte[] body)
            throws UnreachableException {
        FullHttpRequest request = new DefaultFullHttpRequest(
                HttpVersion.HTTP_1_1, HttpMethod.valueOf(method), path, Unpooled.wrappedBuffer(body));
        request.headers().set(HttpHeaderNames.HOST, "engine");
        if (body.length > 0) {
            request.headers().set(HttpHeaderNames.CONTENT_TYPE, type).set(HttpHeaderNames.CONTENT_LENGTH, body.length);
        }
        try {
            return send(connection, request);
        } finally {
            request.release();
        }
    }

    /** Sends a request, which the caller still has to release, and reads the head of the response. */
    public static ApiExchange send(EngineConnection connection, FullHttpRequest request) throws UnreachableException {
        ApiExchange exchange = new ApiExchange(connection);
        exchange.write(request);
        if (!(exchange.next() instanceof HttpResponse response)) {
            throw exchange.unreachable(exchange.readFailure);
        }
        if (response.decoderResult().isFailure()) {
            throw new UnreachableException("the daemon's response is not HTTP");
        }
        exchange.head = response;
        return exchange;
    }

    private void write(FullHttpRequest request) throws UnreachableException {
        http.writeOutbound(request.retainedDuplicate());
        try {
            for (ByteBuf part = http.readOutbound(); part != null; part = http.readOutbound()) {
                try {
                    part.readBytes(connection.output(), part.readableBytes());
                } finally {
                    part.release();
                }
            }
            connection.output().flush();
        } catch (IOException e) {
            http.releaseOutbound();
            throw unreachable(e);
        }
    }

    private UnreachableException unreachable(@Nullable IOException cause) {
        String output = connection.errorOutput();
        if (!output.isEmpty()) {
            return new UnreachableException(output);
        }
        String reason = cause == null || cause.getMessage() == null ? "" : ": " + cause.getMessage();
        return new UnreachableException("no response from the daemon" + reason);
    }

    public HttpResponse head() {
        return Objects.requireNonNull(head);
    }

    public int status() {
        return head().status().code();
    }

    /**
     * Returns the next part of the response, or null when the response or the connection has ended. The caller releases
     * it. Parts are {@link HttpContent}, and raw {@link ByteBuf}s after a protocol upgrade.
     */
    public @Nullable Object next() {
        Object part = http.readInbound();
        while (part == null && !complete && !inputEnded) {
            int count = read();
            if (count < 0) {
                inputEnded = true;
                http.finish();
            } else {
                http.writeInbound(Unpooled.copiedBuffer(buffer, 0, count));
            }
            part = http.readInbound();
        }
        if (part instanceof LastHttpContent last && head != null && status() != 101) {
            complete = last.decoderResult().isSuccess();
            inputEnded |= !complete;
        }
        return part;
    }

    private int read() {
        try {
            return connection.input().read(buffer);
        } catch (IOException e) {
            readFailure = e;
            return -1;
        }
    }

    /** Reads the whole body, and fails if it is cut off or larger than the limit. */
    public byte[] readBody(int bytesMax) throws IOException {
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        while (next() instanceof HttpContent part) {
            byte[] bytes = ByteBufUtil.getBytes(part.content());
            part.release();
            if (bytes.length > bytesMax - body.size()) {
                throw new IOException("the daemon's response is larger than " + bytesMax + " bytes");
            }
            body.writeBytes(bytes);
        }
        if (!complete) {
            throw new IOException("the daemon's response is incomplete", readFailure);
        }
        return body.toByteArray();
    }

    /** Returns whether the response has been read to its end and the daemon keeps the connection open. */
    public boolean isReusable() {
        return complete && !inputEnded && HttpUtil.isKeepAlive(head());
    }

    /** Returns a body of any size as a stream. A truncated body ends early, without an error. */
    public InputStream bodyStream() {
        return new SequenceInputStream(new BodyParts(this));
    }

    // SequenceInputStream requires an Enumeration.
    @SuppressWarnings("JdkObsolete")
    private static final class BodyParts implements Enumeration<InputStream> {
        private final ApiExchange exchange;
        private @Nullable HttpContent next;

        BodyParts(ApiExchange exchange) {
            this.exchange = exchange;
        }

        @Override
        public boolean hasMoreElements() {
            if (next == null && exchange.next() instanceof HttpContent part) {
                next = part;
            }
            return next != null;
        }

        @Override
        public InputStream nextElement() {
            HttpContent part = hasMoreElements() ? next : null;
            if (part == null) {
                throw new NoSuchElementException();
            }
            next = null;
            return new ByteBufInputStream(part.content(), true);
        }
    }
}
