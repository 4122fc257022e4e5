package io.skep.dashboard;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.LastHttpContent;
import io.skep.http.EngineConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends requests to the daemon over a connection pool. Each connection costs a process, so up to {@value #IDLE_MAX}
 * idle ones are reused for GET requests. Other requests get a new connection, because they must not be retried if an
 * idle one turns out to be closed.
 */
final class EngineConnectionPool implements AutoCloseable {
    static final int IDLE_MAX = 4;

    private static final int ERROR_BYTES_MAX = 1 << 20;
    private static final Logger LOG = LoggerFactory.getLogger(EngineConnectionPool.class);

    private final EngineConnection.Dialer dialer;
    private final Deque<EngineConnection> idle = new ArrayDeque<>();
    private boolean closed;

    EngineConnectionPool(EngineConnection.Dialer dialer) {
        this.dialer = dialer;
    }

    /** Signals that the daemon did not respond. The message is shown to the user. */
    static final class UnreachableException extends IOException {
        private static final long serialVersionUID = 1;

        UnreachableException(String message) {
            super(message);
        }
    }

    /**
     * Sends a request and returns its answer, as far as its head.
     *
     * @throws UnreachableException if there is none
     */
    Response send(FullHttpRequest request) throws IOException {
        if (request.method().equals(HttpMethod.GET)) {
            for (EngineConnection used = idle(); used != null; used = idle()) {
                Response answer = new Response(used);
                try {
                    answer.begin(request);
                    return answer;
                } catch (UnreachableException e) {
                    answer.close();
                }
            }
        }
        Response answer = new Response(dialer.dial());
        try {
            answer.begin(request);
            return answer;
        } catch (IOException e) {
            answer.close();
            throw e;
        }
    }

    /** Makes connections before anybody asks, so that the first look has not to wait for them. */
    void warmUp() {
        for (int i = 0; i < IDLE_MAX; i++) {
            Thread.ofVirtual().name("dashboard-line").start(() -> {
                try {
                    release(dialer.dial());
                } catch (IOException e) {
                    LOG.debug("dashboard: failed to open an idle connection to the daemon: {}", e.getMessage());
                }
            });
        }
    }

    private synchronized @Nullable EngineConnection idle() {
        for (EngineConnection line = idle.pollLast(); line != null; line = idle.pollLast()) {
            if (line.isOpen()) {
                return line;
            }
            line.close();
        }
        return null;
    }

    private synchronized void release(EngineConnection line) {
        if (closed || idle.size() >= IDLE_MAX) {
            line.close();
        } else {
            idle.addLast(line);
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        idle.forEach(EngineConnection::close);
        idle.clear();
    }

    /** A streaming response from the daemon. Read by one thread; any thread may close it. */
    final class Response implements AutoCloseable {
        private final EngineConnection line;
        private final EmbeddedChannel http = new EmbeddedChannel(new HttpClientCodec());
        private final byte[] buffer = new byte[1 << 15];
        private @Nullable HttpResponse head;
        private boolean complete;
        private boolean kept;

        private Response(EngineConnection line) {
            this.line = line;
        }

        private void begin(FullHttpRequest request) throws IOException {
            try {
                http.writeOutbound(request.retainedDuplicate());
                for (ByteBuf bytes = http.readOutbound(); bytes != null; bytes = http.readOutbound()) {
                    line.output().write(ByteBufUtil.getBytes(bytes));
                    bytes.release();
                }
                line.output().flush();
            } catch (IOException e) {
                throw new UnreachableException(errorOutput());
            }
            if (!(next() instanceof HttpResponse response)
                    || response.decoderResult().isFailure()) {
                throw new UnreachableException(errorOutput());
            }
            head = response;
        }

        private String errorOutput() {
            String complaint = line.errorOutput();
            return complaint.isEmpty() ? "no response from the daemon" : complaint;
        }

        HttpResponse head() {
            if (head == null) {
                throw new IllegalStateException("no request was sent");
            }
            return head;
        }

        /** Returns the next part, or null at the end. */
        @Nullable
        Object next() throws IOException {
            Object part = http.readInbound();
            while (part == null && !complete) {
                int count = read(line.input());
                if (count < 0) {
                    complete = true;
                    http.finish();
                } else {
                    http.writeInbound(Unpooled.copiedBuffer(buffer, 0, count));
                }
                part = http.readInbound();
            }
            if (part instanceof LastHttpContent && head != null && head.status().code() != 101) {
                if (!complete && HttpUtil.isKeepAlive(head)) {
                    returnToPool();
                }
                complete = true;
            }
            return part;
        }

        /** Reads the body of an error response for display, truncated after {@value #ERROR_BYTES_MAX} bytes. */
        String errorBody() throws IOException {
            ByteArrayOutputStream body = new ByteArrayOutputStream();
            while (body.size() < ERROR_BYTES_MAX && next() instanceof HttpContent part) {
                body.writeBytes(ByteBufUtil.getBytes(part.content()));
                part.release();
            }
            return UserErrorText.clean(body.toString(StandardCharsets.UTF_8));
        }

        /** Returns the connection to the pool; closing this response no longer closes it. */
        private synchronized void returnToPool() {
            release(line);
            kept = true;
        }

        /** A line that was closed meanwhile is one that has ended. */
        private int read(InputStream input) {
            try {
                return input.read(buffer);
            } catch (IOException e) {
                return -1;
            }
        }

        EngineConnection connection() {
            return line;
        }

        @Override
        public synchronized void close() {
            if (!kept) {
                line.close();
            }
        }
    }
}
