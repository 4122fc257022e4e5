package io.skep.http;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.netty.util.ReferenceCountUtil;
import io.skep.apitypes.WaitNotices;
import io.skep.common.SupportedReleases;
import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One HTTP/1.1 request to the API and its streamed response. The caller owns the connection, and may use it for the
 * next exchange if {@link #isReusable} says so. Not thread-safe; closing the connection ends a blocked read.
 */
public final class ApiExchange {
    private final EngineConnection connection;
    private final EmbeddedChannel http = HeapChannels.of(new HttpClientCodec());
    private final byte[] buffer = new byte[1 << 15];
    private @Nullable HttpResponse head;
    private @Nullable IOException readFailure;
    private @Nullable IOException writeFailure;
    private boolean inputEnded;
    private boolean complete;

    /** Signals that the daemon did not respond. The message is shown to the user. */
    public static final class UnreachableException extends IOException {
        private static final long serialVersionUID = 1;

        public UnreachableException(String message) {
            super(message);
        }
    }

    private ApiExchange(EngineConnection connection) {
        this.connection = connection;
    }

    /** Initializes the classes of an exchange, which takes far longer than the exchange itself. */
    public static void preload() {
        var _ = HeapChannels.of(new HttpClientCodec()).finishAndReleaseAll();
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
        request.headers()
                .set(HttpHeaderNames.HOST, "engine")
                .set(SupportedReleases.LEVEL_HEADER, SupportedReleases.LEVEL);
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
        exchange.write(request.retainedDuplicate());
        return withHead(exchange);
    }

    /** Writes the body of a request. */
    @FunctionalInterface
    public interface BodyWriter {
        void writeTo(OutputStream out) throws IOException;
    }

    /** Sends a PUT request with a body of any size, and reads the head of the response. */
    public static ApiExchange upload(EngineConnection connection, String path, String type, BodyWriter body)
            throws IOException {
        return upload(connection, "PUT", path, type, body);
    }

    public static ApiExchange upload(
            EngineConnection connection, String method, String path, String type, BodyWriter body) throws IOException {
        ApiExchange exchange = new ApiExchange(connection);
        DefaultHttpRequest request = new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.valueOf(method), path);
        request.headers().set(HttpHeaderNames.HOST, "engine").set(HttpHeaderNames.CONTENT_TYPE, type);
        HttpUtil.setTransferEncodingChunked(request, true);
        exchange.write(request);
        try {
            OutputStream chunks = new BufferedOutputStream(exchange.new Chunks(), 1 << 16);
            body.writeTo(chunks);
            chunks.flush();
            exchange.write(LastHttpContent.EMPTY_LAST_CONTENT);
        } catch (IOException e) {
            if (exchange.writeFailure == null) {
                throw e;
            }
        }
        return withHead(exchange);
    }

    private final class Chunks extends OutputStream {
        @Override
        public void write(int value) throws IOException {
            write(new byte[] {(byte) value}, 0, 1);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            ApiExchange.this.write(new DefaultHttpContent(Unpooled.wrappedBuffer(bytes, offset, length)));
            if (writeFailure != null) {
                throw writeFailure;
            }
        }
    }

    private static ApiExchange withHead(ApiExchange exchange) throws UnreachableException {
        if (!(exchange.next() instanceof HttpResponse response)) {
            throw exchange.unreachable(exchange.readFailure == null ? exchange.writeFailure : exchange.readFailure);
        }
        if (response.decoderResult().isFailure()) {
            throw new UnreachableException("the daemon's response is not HTTP");
        }
        exchange.head = response;
        return exchange;
    }

    /** Returns whether the head is only a {@linkplain WaitNotices notice} that the request waits. */
    boolean isWaiting() {
        return status() == WaitNotices.STATUS;
    }

    /** Passes a notice to the connection, and reads the next head. */
    ApiExchange nextHead() throws UnreachableException {
        connection.onWait(QueryStringDecoder.decodeComponent(head().headers().get(WaitNotices.REASON_HEADER, "")));
        head = null;
        // The notice's empty body.
        ReferenceCountUtil.release(next());
        return withHead(this);
    }

    /** Reads up to the final head of a request that has asked for {@link WaitNotices}. */
    public ApiExchange afterWaiting() throws UnreachableException {
        while (isWaiting()) {
            var _ = nextHead();
        }
        return this;
    }

    private void write(HttpObject message) {
        http.writeOutbound(message);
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
            // The daemon may have rejected the request before its end; the response says why.
            writeFailure = e;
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
            complete = last.decoderResult().isSuccess() && readFailure == null;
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
        requireComplete();
        return body.toByteArray();
    }

    private void requireComplete() throws IOException {
        if (!complete) {
            throw new IOException("the daemon's response is incomplete", readFailure);
        }
    }

    /** Returns whether the response has been read to its end and the daemon keeps the connection open. */
    public boolean isReusable() {
        return complete && !inputEnded && writeFailure == null && HttpUtil.isKeepAlive(head());
    }

    /** Returns a body of any size as a stream. Reading fails at the end of a truncated body. */
    public InputStream bodyStream() {
        return new Body();
    }

    /** Returns the bytes that follow a response with status 101. */
    public InputStream upgradedStream() {
        ByteArrayOutputStream early = new ByteArrayOutputStream();
        http.finish();
        for (Object part = http.readInbound(); part != null; part = http.readInbound()) {
            if (part instanceof ByteBuf raw) {
                early.writeBytes(ByteBufUtil.getBytes(raw));
            }
            ReferenceCountUtil.release(part);
        }
        return new SequenceInputStream(
                new ByteArrayInputStream(early.toByteArray()), new FilterInputStream(connection.input()) {
                    @Override
                    public void close() {
                        // The caller owns the connection, and closing a TLS stream would wait for a blocked writer.
                    }
                });
    }

    private final class Body extends InputStream {
        private ByteArrayInputStream part = new ByteArrayInputStream(new byte[0]);

        private InputStream current() throws IOException {
            while (part.available() == 0 && next() instanceof HttpContent content) {
                part = new ByteArrayInputStream(ByteBufUtil.getBytes(content.content()));
                content.release();
            }
            if (part.available() == 0) {
                requireComplete();
            }
            return part;
        }

        @Override
        public int read() throws IOException {
            return current().read();
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            return length == 0 ? 0 : current().read(bytes, offset, length);
        }
    }
}
