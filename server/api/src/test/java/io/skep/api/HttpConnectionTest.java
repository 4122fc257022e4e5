package io.skep.api;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http.HttpServerCodec;
import io.skep.api.auth.AuditLog;
import io.skep.api.auth.RequestAuthenticator;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a connection stays usable after a response unless the response says {@code Connection: close}. */
class HttpConnectionTest {
    private final EventLoopGroup group = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final Socket client = new Socket();

    @BeforeEach
    void connect(@TempDir Path directory) throws Exception {
        Router router = new Router();
        router.addStreamed("POST", "/reject", _ -> Reply.error(400, "rejected"));
        router.addStreamed(
                "POST", "/stream", _ -> new Reply.Streamed(200, "text/plain", out -> out.write(new byte[] {'x'})));
        router.add("GET", "/next", _ -> Reply.text("second response", Map.of()));
        RequestAuthenticator authenticator = new RequestAuthenticator(
                new FakeNode(), new AuditLog(directory.resolve("audit.log")), router, router, _ -> router);
        Channel listener = new ServerBootstrap()
                .group(group)
                .channel(NioServerSocketChannel.class)
                .childHandler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        channel.pipeline().addLast(new HttpServerCodec(), new HttpConnection(authenticator, Map.of()));
                    }
                })
                .bind(InetAddress.getLoopbackAddress(), 0)
                .sync()
                .channel();
        client.connect(listener.localAddress());
        client.setSoTimeout(60_000);
    }

    @AfterEach
    void stop() throws Exception {
        client.close();
        group.shutdownGracefully(0, 1, TimeUnit.SECONDS).sync();
    }

    private void send(String text) throws IOException {
        client.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
    }

    private String readThrough(String end) throws IOException {
        StringBuilder text = new StringBuilder();
        while (!text.toString().endsWith(end)) {
            int next = client.getInputStream().read();
            assertThat(next).as("connection closed after: %s", text).isNotNegative();
            text.append((char) next);
        }
        return text.toString();
    }

    @Test
    void streamedResponseThatEndsBeforeTheRequestBodyKeepsTheConnection() throws IOException {
        send("POST /stream HTTP/1.1\r\nContent-Length: 4\r\n\r\nab");
        assertThat(readThrough("\r\n0\r\n\r\n")).doesNotContainIgnoringCase("connection: close");

        send("cdGET /next HTTP/1.1\r\n\r\n");
        assertThat(readThrough("second response")).startsWith("HTTP/1.1 200");
    }

    @Test
    void announcesCloseWhenTheRequestBodyIsTooLongToDiscard() throws IOException {
        send("POST /reject HTTP/1.1\r\nContent-Length: " + 2 * HttpConnection.DISCARDED_BYTES_MAX + "\r\n\r\n");
        byte[] mebibyte = new byte[1 << 20];
        for (long sent = 0; sent < HttpConnection.DISCARDED_BYTES_MAX; sent += mebibyte.length) {
            client.getOutputStream().write(mebibyte);
        }
        send("x");

        assertThat(readThrough("rejected\"}")).containsIgnoringCase("connection: close");
        assertThat(client.getInputStream().read()).isEqualTo(-1);
    }
}
