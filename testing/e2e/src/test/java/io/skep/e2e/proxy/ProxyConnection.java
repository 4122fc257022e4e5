package io.skep.e2e.proxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.HttpsConnection;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.util.HexFormat;

/** A connection through the proxy to the test app. */
final class ProxyConnection extends HttpsConnection {
    ProxyConnection(ProxyLab cluster, String address, String name) throws IOException {
        super(connect(address), name, cluster.rootCertificate());
    }

    private static Socket connect(String address) throws IOException {
        Socket plain = new Socket();
        plain.connect(new InetSocketAddress(address, 443), TIMEOUT_MILLIS);
        return plain;
    }

    /** Sends a request, and returns the body of the response. */
    String get() throws IOException {
        return send("GET /");
    }

    /** Returns the first event of a stream that never ends. */
    String firstEvent() throws IOException {
        var _ = request("GET /events", "", 200);
        return readThrough("\n\n");
    }

    ProxyConnection upgradeToWebSocket() throws IOException {
        var _ = request("GET /", """
                Connection: Upgrade\r
                Upgrade: websocket\r
                Sec-WebSocket-Version: 13\r
                Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r
                """, 101);
        return this;
    }

    /** Exchanges a message over the WebSocket. */
    void assertEchoes() throws IOException {
        socket.getOutputStream().write(HexFormat.of().parseHex("8182000000006869"));
        assertThat(HexFormat.of().formatHex(socket.getInputStream().readNBytes(4)))
                .isEqualTo("81026869");
    }
}
