package io.skep.cli.container;

import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import io.skep.apitypes.WaitNotices;
import io.skep.cli.engine.DaemonResponses;
import io.skep.http.ApiClient;
import io.skep.http.ApiExchange;
import io.skep.http.ApiRequest;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.io.InputStream;

/** An API request whose connection has become a byte stream in both directions. */
record UpgradedConnection(EngineConnection connection, InputStream input) implements AutoCloseable {
    private static final int BUFFER_BYTES = 64 << 10;

    static UpgradedConnection open(ApiClient api, ApiRequest request) throws IOException {
        FullHttpRequest upgrade = new DefaultFullHttpRequest(
                HttpVersion.HTTP_1_1, HttpMethod.POST, request.path(), Unpooled.wrappedBuffer(request.body()));
        upgrade.headers()
                .set(HttpHeaderNames.HOST, "engine")
                .set(WaitNotices.REQUEST_HEADER, 1)
                .set(HttpHeaderNames.CONTENT_TYPE, "application/json")
                .set(HttpHeaderNames.CONTENT_LENGTH, request.body().remaining())
                .set(HttpHeaderNames.CONNECTION, "Upgrade")
                .set(HttpHeaderNames.UPGRADE, "tcp");
        EngineConnection connection = api.connect();
        try {
            ApiExchange exchange = ApiExchange.send(connection, upgrade).afterWaiting();
            if (exchange.status() != 101) {
                throw DaemonResponses.rejection(exchange.status(), exchange.readBody(BUFFER_BYTES));
            }
            return new UpgradedConnection(connection, exchange.upgradedStream());
        } catch (IOException e) {
            connection.close();
            throw e;
        } finally {
            upgrade.release();
        }
    }

    /**
     * Sends a stream as it arrives, and then its end. Returns early if the other side stops reading.
     *
     * @throws IOException if the source fails
     */
    void sendAll(InputStream source) throws IOException {
        byte[] buffer = new byte[BUFFER_BYTES];
        for (int count = source.read(buffer); count >= 0; count = source.read(buffer)) {
            if (!send(buffer, count)) {
                return;
            }
        }
        endOutput();
    }

    /** Returns false if the connection has ended, which its reader reports. */
    synchronized boolean send(byte[] bytes, int length) {
        try {
            connection.output().write(bytes, 0, length);
            connection.output().flush();
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    synchronized void endOutput() {
        try {
            connection.output().close();
        } catch (IOException _) {
            // The other side has closed the connection first.
        }
    }

    @Override
    public void close() {
        connection.close();
    }
}
