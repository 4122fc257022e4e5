package io.skep.api;

import com.google.protobuf.ByteString;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.ReferenceCountUtil;
import io.netty.util.concurrent.Future;
import io.skep.api.auth.RequestAuthenticator;
import io.skep.api.http.ErrorMapper;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseStream;
import io.skep.api.http.Router;
import io.skep.operations.Requester;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles one client connection: reads requests sequentially and writes the responses in the same order.
 *
 * <p>The channel's event loop owns all fields except those of {@link Stream}. Each complete request runs on a virtual
 * thread. Pipelined input is queued in {@link #waiting}, and reading pauses at {@value #WAITING_MAX} queued parts. A
 * body is limited to {@link #BODY_BYTES_MAX} bytes; a longer one is read and discarded, up to
 * {@link #DISCARDED_BYTES_MAX}, so that the client can receive the error. A request must be complete within
 * {@link #REQUEST_TIME_MAX} of its headers, and an idle connection is closed after {@link #IDLE_TIME_MAX}.
 *
 * <p>Streaming endpoints read their body from a {@link RequestBodyInput}, without a size or time limit.
 *
 * <p>A client that half-closes the connection still receives its response, but a streamed response ends, because that
 * is how most clients disconnect. A hijacked stream continues until its other direction ends.
 */
final class HttpConnection extends ChannelInboundHandlerAdapter {
    private static final Logger LOG = LoggerFactory.getLogger(HttpConnection.class);

    static final int BODY_BYTES_MAX = 8 << 20;
    static final long DISCARDED_BYTES_MAX = 64L << 20;
    static final Duration REQUEST_TIME_MAX = Duration.ofMinutes(1);
    static final Duration IDLE_TIME_MAX = Duration.ofMinutes(5);
    private static final Duration LINGER_TIME_MAX = Duration.ofSeconds(2);
    private static final int WAITING_MAX = 64;
    private static final String CLIENT_GONE = "client disconnected before the request was complete";
    private static final DateTimeFormatter DATE = DateTimeFormatter.RFC_1123_DATE_TIME;

    private final RequestAuthenticator authenticator;
    private final Map<String, String> commonHeaders;
    private final Deque<HttpObject> waiting = new ArrayDeque<>();
    private @Nullable HttpRequest head;
    private ByteString.Output body = ByteString.newOutput();
    private long discarded;
    private boolean busy;
    private volatile boolean inputEnded;
    private volatile boolean stopping;

    /** Whether the final response is sent, and input is only discarded so that the client receives that response. */
    private boolean lingering;

    private @Nullable Future<?> timer;
    private @Nullable Stream stream;
    private @Nullable HijackedConnection duplex;

    /** The body of the running request while it is being streamed. */
    private @Nullable RequestBodyInput incoming;

    HttpConnection(RequestAuthenticator authenticator, Map<String, String> commonHeaders) {
        this.authenticator = authenticator;
        this.commonHeaders = commonHeaders;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
        startTimer(context, IDLE_TIME_MAX);
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
        if (duplex != null) {
            duplex.drained();
        }
        context.fireChannelReadComplete();
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        if (duplex != null && message instanceof ByteBuf bytes) {
            duplex.received(bytes);
            bytes.release();
            return;
        }
        if (lingering || !(message instanceof HttpObject part)) {
            ReferenceCountUtil.release(message);
            return;
        }
        if (incoming != null && part instanceof HttpContent content) {
            receive(incoming, content);
            return;
        }
        if (busy) {
            waiting.add(part);
            if (waiting.size() >= WAITING_MAX) {
                context.channel().config().setAutoRead(false);
            }
            return;
        }
        process(context, part);
    }

    private void receive(RequestBodyInput input, HttpContent content) {
        try {
            if (content.decoderResult().isFailure()) {
                input.fail("malformed HTTP request: "
                        + content.decoderResult().cause().getMessage());
            }
            input.add(content.content());
            if (content instanceof LastHttpContent) {
                input.end();
                incoming = null;
            }
        } finally {
            ReferenceCountUtil.release(content);
        }
    }

    private void process(ChannelHandlerContext context, HttpObject part) {
        try {
            if (part.decoderResult().isFailure()) {
                rejectMalformed(context, part.decoderResult().cause());
                return;
            }
            if (part instanceof HttpRequest request) {
                begin(context, request);
            }
            if (part instanceof HttpContent content && head != null) {
                buffer(context, content.content());
            }
            if (part instanceof LastHttpContent && head != null) {
                run(context, head);
            }
        } finally {
            ReferenceCountUtil.release(part);
        }
    }

    private Router.InputMode inputOf(HttpRequest request) {
        return authenticator.inputMode(request.method().name(), request.uri());
    }

    private void begin(ChannelHandlerContext context, HttpRequest request) {
        head = request;
        body = ByteString.newOutput();
        discarded = 0;
        startTimer(context, REQUEST_TIME_MAX);
        boolean streamed = inputOf(request) == Router.InputMode.STREAMED;
        if (HttpUtil.is100ContinueExpected(request)) {
            if (!streamed && HttpUtil.getContentLength(request, 0L) > BODY_BYTES_MAX) {
                close(context, tooLarge());
                return;
            }
            var _ = context.writeAndFlush(new DefaultFullHttpResponse(
                    HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE, Unpooled.EMPTY_BUFFER));
        }
        if (streamed) {
            runStreamed(context, request);
        }
    }

    /** Runs a request with a streamed body. Pipelined requests still wait for its response. */
    private void runStreamed(ChannelHandlerContext context, HttpRequest request) {
        head = null;
        busy = true;
        stopTimer();
        boolean keepAlive = HttpUtil.isKeepAlive(request) && !stopping;
        RequestBodyInput input = new RequestBodyInput(context.channel());
        incoming = input;
        if (inputEnded) {
            input.fail(CLIENT_GONE);
        }
        onThread("api-request", context, request, () -> {
            Reply reply = authenticator.handle(
                    context.channel(), request.method().name(), request.uri(), request.headers(), input);
            LOG.debug("{} {} {}", request.method(), request.uri(), reply.status());
            if (reply instanceof Reply.Streamed streamed) {
                stream(context, request, streamed, keepAlive, input);
            } else {
                boolean drained = input.drain(DISCARDED_BYTES_MAX);
                send(context.channel(), request, (Reply.Buffered) reply, keepAlive && drained);
            }
        });
    }

    /** Runs blocking work on a virtual thread. Any failure closes the connection, so that the client does not hang. */
    private static void onThread(String name, ChannelHandlerContext context, HttpRequest request, Runnable answering) {
        Thread.ofVirtual().name(name).start(() -> {
            try {
                answering.run();
            } catch (RuntimeException | Error e) {
                LOG.error("api: failed to handle {} {}", request.method(), request.uri(), e);
                var _ = context.channel().close();
            }
        });
    }

    private void buffer(ChannelHandlerContext context, ByteBuf content) {
        int length = content.readableBytes();
        if (discarded > 0 || body.size() + length > BODY_BYTES_MAX) {
            discarded += length;
            if (discarded > DISCARDED_BYTES_MAX) {
                close(context, tooLarge());
            }
            return;
        }
        try {
            content.readBytes(body, length);
        } catch (IOException e) {
            throw new IllegalStateException("failed to buffer request body", e);
        }
    }

    private void run(ChannelHandlerContext context, HttpRequest request) {
        head = null;
        busy = true;
        stopTimer();
        boolean keepAlive = HttpUtil.isKeepAlive(request) && !stopping;
        ByteString received = body.toByteString();
        body = ByteString.newOutput();
        boolean tooLarge = discarded > 0;
        if (!tooLarge && inputOf(request) == Router.InputMode.CONNECTION) {
            hijack(context, request, received);
            return;
        }
        onThread("api-request", context, request, () -> {
            Reply reply = tooLarge ? tooLarge() : handle(context.channel(), request, received);
            LOG.debug("{} {} {}", request.method(), request.uri(), reply.status());
            switch (reply) {
                case Reply.Buffered whole -> send(context.channel(), request, whole, keepAlive);
                case Reply.Streamed streamed -> stream(context, request, streamed, keepAlive, null);
                case Reply.Hijacked _ -> throw new IllegalStateException("route does not support connection hijacking");
            }
        });
    }

    private Reply handle(Channel channel, HttpRequest request, ByteString received) {
        return ScopedValue.where(
                        Requester.CURRENT, new ChannelRequester(channel, request, () -> inputEnded || stopping))
                .call(() -> authenticator.handle(
                        channel, request.method().name(), request.uri(), request.headers(), received));
    }

    /**
     * Removes the HTTP codec before it decodes another byte, because stream input may follow the request immediately. A
     * response other than a stream is then encoded manually, and closes the connection.
     */
    private void hijack(ChannelHandlerContext context, HttpRequest request, ByteString received) {
        Channel channel = context.channel();
        HijackedConnection taken = new HijackedConnection(channel, request.headers(), commonHeaders);
        duplex = taken;
        context.pipeline().remove(HttpServerCodec.class);
        if (inputEnded) {
            taken.inputEnded();
        }
        onThread("api-stream", context, request, () -> {
            String method = request.method().name();
            Reply reply = handle(channel, request, received);
            if (reply instanceof Reply.Hijacked(Reply.HijackHandler serving)) {
                try {
                    serving.serve(taken);
                } catch (Throwable e) {
                    if (taken.hasBegun() && e instanceof Error) {
                        LOG.error("api: {} {} failed while streaming the response", method, request.uri(), e);
                    } else if (taken.hasBegun()) {
                        LOG.debug("api: {} {} ended: {}", method, request.uri(), e.toString());
                    } else {
                        reply = authenticator.errorReply(method, request.uri(), e);
                    }
                }
            }
            LOG.debug("{} {} {}", method, request.uri(), reply.status());
            ByteBuf last = reply instanceof Reply.Buffered whole
                    ? plain(ErrorMapper.withCode(request.uri(), whole))
                    : Unpooled.EMPTY_BUFFER;
            channel.writeAndFlush(last).addListener(_ -> closeHijacked(context, taken));
        });
    }

    /** A process may exit before it has read its input. A reset would then cost a slow client the end of the output. */
    private void closeHijacked(ChannelHandlerContext context, HijackedConnection taken) {
        if (stopping || !taken.expectsInput() || !(context.channel() instanceof DuplexChannel channel)) {
            var _ = context.close();
            return;
        }
        taken.end();
        duplex = null;
        busy = false;
        lingering = true;
        startTimer(context, REQUEST_TIME_MAX);
        SslHandler tls = context.pipeline().get(SslHandler.class);
        var _ = tls == null ? channel.shutdownOutput() : tls.closeOutbound();
        channel.config().setAutoRead(true);
    }

    private ByteBuf plain(Reply.Buffered reply) {
        StringBuilder text = new StringBuilder("HTTP/1.1 ")
                .append(HttpResponseStatus.valueOf(reply.status()))
                .append("\r\n");
        commonHeaders.forEach(
                (name, value) -> text.append(name).append(": ").append(value).append("\r\n"));
        if (!reply.contentType().isEmpty()) {
            text.append("Content-Type: ").append(reply.contentType()).append("\r\n");
        }
        text.append("Content-Length: ").append(reply.body().size()).append("\r\nConnection: close\r\n\r\n");
        return Unpooled.wrappedBuffer(
                Unpooled.copiedBuffer(text, StandardCharsets.US_ASCII),
                Unpooled.wrappedBuffer(reply.body().asReadOnlyByteBuffer()));
    }

    private static Reply.Buffered tooLarge() {
        return (Reply.Buffered)
                Reply.error(413, "request body is larger than the limit of " + BODY_BYTES_MAX + " bytes");
    }

    private void send(Channel channel, HttpRequest request, Reply.Buffered result, boolean keepAlive) {
        Reply.Buffered reply = ErrorMapper.withCode(request.uri(), result);
        FullHttpResponse response = new DefaultFullHttpResponse(
                HttpVersion.HTTP_1_1,
                HttpResponseStatus.valueOf(reply.status()),
                Unpooled.wrappedBuffer(reply.body().asReadOnlyByteBuffer()));
        common(response.headers());
        reply.headers().forEach((name, value) -> response.headers().set(name, value));
        if (!reply.contentType().isEmpty()) {
            response.headers().set(HttpHeaderNames.CONTENT_TYPE, reply.contentType());
        }
        // A HEAD response may already carry the length of the body that it omits.
        if (reply.status() != 204
                && reply.status() != 304
                && !response.headers().contains(HttpHeaderNames.CONTENT_LENGTH)) {
            response.headers().set(HttpHeaderNames.CONTENT_LENGTH, reply.body().size());
        }
        boolean open = keepAlive && !stopping;
        if (!open) {
            response.headers().set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        } else if (request.protocolVersion().equals(HttpVersion.HTTP_1_0)) {
            response.headers().set(HttpHeaderNames.CONNECTION, HttpHeaderValues.KEEP_ALIVE);
        }
        channel.writeAndFlush(response).addListener((ChannelFutureListener) done -> finish(done.channel(), open));
    }

    /**
     * Runs on the virtual thread of the request.
     *
     * @param input the request body, if it is streamed too
     */
    private void stream(
            ChannelHandlerContext context,
            HttpRequest request,
            Reply.Streamed reply,
            boolean keepAlive,
            @Nullable RequestBodyInput input) {
        Channel channel = context.channel();
        boolean chunked = !request.protocolVersion().equals(HttpVersion.HTTP_1_0);
        DefaultHttpResponse response =
                new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.valueOf(reply.status()));
        common(response.headers());
        response.headers().set(HttpHeaderNames.CONTENT_TYPE, reply.contentType());
        reply.headers().forEach((name, value) -> response.headers().set(name, value));
        if (chunked && !response.headers().contains(HttpHeaderNames.CONTENT_LENGTH)) {
            response.headers().set(HttpHeaderNames.TRANSFER_ENCODING, HttpHeaderValues.CHUNKED);
        }
        boolean reusable =
                chunked && keepAlive && !stopping && !request.method().equals(HttpMethod.HEAD);
        if (!reusable) {
            response.headers().set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        }
        Stream writing = new Stream(channel);
        channel.eventLoop().execute(() -> {
            stream = writing;
            if (inputEnded || stopping || !channel.isActive()) {
                writing.end();
            }
        });
        var _ = channel.writeAndFlush(response);
        boolean whole = false;
        if (!request.method().equals(HttpMethod.HEAD)) {
            try {
                reply.body().writeTo(writing);
                whole = true;
            } catch (IOException e) {
                LOG.debug("api: {} {} ended: {}", request.method(), request.uri(), e.getMessage());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } catch (RuntimeException | Error e) {
                LOG.error("api: {} {} failed while streaming the response", request.method(), request.uri(), e);
            }
        }
        if (!whole) {
            var _ = channel.close();
        }
        ChannelFuture written = channel.writeAndFlush(LastHttpContent.EMPTY_LAST_CONTENT);
        // The headers promised keep-alive, so drain any unread request body instead of closing the connection.
        boolean open = whole && reusable && (input == null || input.drain(DISCARDED_BYTES_MAX));
        written.addListener((ChannelFutureListener) done -> finish(done.channel(), open));
    }

    private void common(HttpHeaders headers) {
        commonHeaders.forEach((name, value) -> headers.set(name, value));
        headers.set(HttpHeaderNames.DATE, DATE.format(Instant.now().atOffset(ZoneOffset.UTC)));
    }

    /** Runs on the event loop after a response is written. */
    private void finish(Channel channel, boolean open) {
        stream = null;
        if (!open || stopping || !channel.isActive() || (inputEnded && waiting.isEmpty())) {
            var _ = channel.close();
            return;
        }
        busy = false;
        ChannelHandlerContext context = channel.pipeline().context(this);
        startTimer(context, IDLE_TIME_MAX);
        while (!busy && !waiting.isEmpty()) {
            process(context, waiting.remove());
        }
        while (incoming != null && waiting.peek() instanceof HttpContent content) {
            waiting.remove();
            receive(incoming, content);
        }
        if (waiting.size() < WAITING_MAX) {
            channel.config().setAutoRead(true);
        }
    }

    private void rejectMalformed(ChannelHandlerContext context, Throwable cause) {
        int status = switch (cause) {
            case TooLongHttpLineException line -> 414;
            case TooLongHttpHeaderException header -> 431;
            default -> 400;
        };
        close(context, (Reply.Buffered) Reply.error(status, "malformed HTTP request: " + cause.getMessage()));
    }

    /** Sends a response immediately and closes the connection. */
    private void close(ChannelHandlerContext context, Reply.Buffered result) {
        Reply.Buffered reply = head == null ? result : ErrorMapper.withCode(head.uri(), result);
        head = null;
        busy = true;
        stopTimer();
        FullHttpResponse response = new DefaultFullHttpResponse(
                HttpVersion.HTTP_1_1,
                HttpResponseStatus.valueOf(reply.status()),
                Unpooled.wrappedBuffer(reply.body().asReadOnlyByteBuffer()));
        common(response.headers());
        response.headers()
                .set(HttpHeaderNames.CONTENT_TYPE, reply.contentType())
                .set(HttpHeaderNames.CONTENT_LENGTH, reply.body().size())
                .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        context.writeAndFlush(response).addListener((ChannelFutureListener) written -> linger(context));
    }

    /**
     * Keeps reading briefly before closing. Closing a socket with unread input resets it, and the client would lose the
     * response.
     */
    private void linger(ChannelHandlerContext context) {
        boolean encrypted = context.pipeline().get(SslHandler.class) != null;
        if (inputEnded || encrypted || !(context.channel() instanceof DuplexChannel channel)) {
            var _ = context.close();
            return;
        }
        lingering = true;
        startTimer(context, LINGER_TIME_MAX);
        var _ = channel.shutdownOutput();
        channel.config().setAutoRead(true);
    }

    private void startTimer(ChannelHandlerContext context, Duration limit) {
        stopTimer();
        timer = context.executor()
                .schedule(
                        () -> {
                            if (head != null) {
                                close(context, (Reply.Buffered) Reply.error(
                                        408, "request was not received completely within " + limit.toSeconds() + " s"));
                            } else {
                                var _ = context.close();
                            }
                        },
                        limit.toMillis(),
                        TimeUnit.MILLISECONDS);
    }

    private void stopTimer() {
        if (timer != null) {
            timer.cancel(false);
            timer = null;
        }
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof ChannelInputShutdownEvent || event instanceof SslCloseCompletionEvent) {
            inputEnded = true;
            if (stream != null) {
                stream.end();
            }
            if (duplex != null) {
                duplex.inputEnded();
            }
            if (incoming != null) {
                incoming.fail(CLIENT_GONE);
            }
            if (!busy || lingering) {
                var _ = context.close();
            }
        }
        context.fireUserEventTriggered(event);
    }

    /** Ends any stream, and closes the connection after the current request, or immediately if it is idle. */
    void stop(Channel channel) {
        channel.eventLoop().execute(() -> {
            stopping = true;
            if (stream != null) {
                stream.end();
            }
            if (duplex != null) {
                duplex.end();
            }
            if (incoming != null) {
                incoming.fail("the daemon is shutting down");
            }
            if (!busy && head == null) {
                var _ = channel.close();
            }
        });
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        stopTimer();
        if (stream != null) {
            stream.end();
        }
        if (duplex != null) {
            duplex.end();
        }
        if (incoming != null) {
            incoming.fail(CLIENT_GONE);
        }
        waiting.forEach(ReferenceCountUtil::release);
        waiting.clear();
        context.fireChannelInactive();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        LOG.debug("api: connection from {} failed: {}", context.channel().remoteAddress(), cause.toString());
        var _ = context.close();
    }

    /** The body of a streamed response. Thread-safe. */
    private static final class Stream implements ResponseStream {
        private final ResponseWriter outgoing;

        Stream(Channel channel) {
            outgoing = new ResponseWriter(channel);
        }

        @Override
        public void write(byte[] piece) throws IOException, InterruptedException {
            if (piece.length > 0) {
                outgoing.write(new DefaultHttpContent(Unpooled.wrappedBuffer(piece)));
            }
        }

        @Override
        public void onEnd(Runnable action) {
            outgoing.onEnd(action);
        }

        void end() {
            outgoing.end();
        }
    }
}
