package io.skep.dashboard;

import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponse;
import io.skep.http.ApiExchange;
import io.skep.http.ApiExchange.UnreachableException;
import io.skep.http.EngineConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends requests to the daemon over a connection pool. A connection may cost a TLS or ssh handshake, so up to
 * {@value #IDLE_MAX} idle ones are reused for GET requests. Other requests get a new connection, because they must not
 * be retried if an idle one turns out to be closed.
 */
final class EngineConnectionPool implements AutoCloseable {
    static final int IDLE_MAX = 6;

    private static final int ERROR_BYTES_MAX = 1 << 20;
    private static final Logger LOG = LoggerFactory.getLogger(EngineConnectionPool.class);

    private final EngineConnection.Dialer dialer;
    private final Deque<EngineConnection> idle = new ArrayDeque<>();
    private boolean closed;

    EngineConnectionPool(EngineConnection.Dialer dialer) {
        this.dialer = dialer;
    }

    /** Returns a pool that keeps no idle connection, and so needs no closing. */
    static EngineConnectionPool withoutReuse(EngineConnection.Dialer dialer) {
        EngineConnectionPool pool = new EngineConnectionPool(dialer);
        pool.close();
        return pool;
    }

    EngineConnection.Dialer dialer() {
        return dialer;
    }

    /**
     * Sends a request and reads the head of its response.
     *
     * @throws UnreachableException if there is none
     */
    Response send(FullHttpRequest request) throws IOException {
        if (request.method().equals(HttpMethod.GET)) {
            for (EngineConnection used = idle(); used != null; used = idle()) {
                try {
                    return new Response(used, ApiExchange.send(used, request));
                } catch (UnreachableException _) {
                    used.close();
                }
            }
        }
        EngineConnection connection = dialer.dial();
        try {
            return new Response(connection, ApiExchange.send(connection, request));
        } catch (UnreachableException e) {
            connection.close();
            throw e;
        }
    }

    /** Fills the pool in the background, so that the first page load need not wait for connections. */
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
        for (EngineConnection connection = idle.pollLast(); connection != null; connection = idle.pollLast()) {
            if (connection.isOpen()) {
                return connection;
            }
            connection.close();
        }
        return null;
    }

    private synchronized void release(EngineConnection connection) {
        if (closed || idle.size() >= IDLE_MAX) {
            connection.close();
        } else {
            idle.addLast(connection);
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
        private final EngineConnection connection;
        private final ApiExchange exchange;
        private boolean kept;

        private Response(EngineConnection connection, ApiExchange exchange) {
            this.connection = connection;
            this.exchange = exchange;
        }

        HttpResponse head() {
            return exchange.head();
        }

        /** Returns the next part, or null at the end. */
        @Nullable
        Object next() {
            Object part = exchange.next();
            if (part != null && exchange.isReusable()) {
                returnToPool();
            }
            return part;
        }

        /** Reads the body of an error response for display, truncated after {@value #ERROR_BYTES_MAX} bytes. */
        String errorBody() {
            ByteArrayOutputStream body = new ByteArrayOutputStream();
            while (body.size() < ERROR_BYTES_MAX && next() instanceof HttpContent part) {
                body.writeBytes(ByteBufUtil.getBytes(part.content()));
                part.release();
            }
            return UserErrorText.clean(body.toString(StandardCharsets.UTF_8));
        }

        /** Returns the connection to the pool; closing this response no longer closes it. */
        private synchronized void returnToPool() {
            if (!kept) {
                release(connection);
                kept = true;
            }
        }

        EngineConnection connection() {
            return connection;
        }

        @Override
        public synchronized void close() {
            if (!kept) {
                connection.close();
            }
        }
    }
}
