package io.skep.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(30)
class ApiExchangeTest {
    private static final String OK = "HTTP/1.1 200 OK\r\n";

    @TempDir
    private Path directory;

    private EngineConnection client;
    private SocketChannel daemon;

    @BeforeEach
    void connect() throws IOException {
        Path socket = directory.resolve("api.sock");
        try (ServerSocketChannel listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            listener.bind(UnixDomainSocketAddress.of(socket));
            client = SocketEngineConnection.open(socket);
            daemon = listener.accept();
        }
    }

    @AfterEach
    void close() throws IOException {
        client.close();
        daemon.close();
    }

    @Test
    void aCompleteResponseLeavesTheConnectionReusable() throws IOException {
        respond(OK + "Transfer-Encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\n\r\n");
        ApiExchange first = get();
        assertThat(first.isReusable()).isFalse();
        assertThat(first.readBody(2)).asString().isEqualTo("{}");
        assertThat(first.isReusable()).isTrue();

        respond("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n");
        ApiExchange second = get();
        assertThat(second.status()).isEqualTo(204);
        assertThat(second.readBody(2)).isEmpty();
        assertThat(second.isReusable()).isFalse();
    }

    @Test
    void aBodyWithoutLengthEndsWithTheConnection() throws IOException {
        respond(OK + "\r\nall");
        daemon.shutdownOutput();
        ApiExchange exchange = get();

        assertThat(exchange.readBody(10)).asString().isEqualTo("all");
        assertThat(exchange.isReusable()).isFalse();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "|no response from the daemon",
                "SSH-2.0-OpenSSH;|the daemon's response is not HTTP",
                "HTTP/1.1 200 OK;Content-Length: 4;;ab|the daemon's response is incomplete",
                "HTTP/1.1 200 OK;Transfer-Encoding: chunked;;1;a;|the daemon's response is incomplete",
                "HTTP/1.1 200 OK;Transfer-Encoding: chunked;;z;|the daemon's response is incomplete",
                "HTTP/1.1 200 OK;Content-Length: 5;;abcde|the daemon's response is larger than 4 bytes"
            },
            quoteCharacter = '"')
    void reportsABrokenResponse(String lines, String message) throws IOException {
        respond(lines == null ? "" : lines.replace(";", "\r\n"));
        daemon.shutdownOutput();

        assertThatThrownBy(() -> get().readBody(4))
                .isInstanceOf(IOException.class)
                .hasMessage(message);
    }

    @ParameterizedTest
    @CsvSource({"Content-Length: 4;;ab", "Transfer-Encoding: chunked;;1;a;", "Transfer-Encoding: chunked;;z;"})
    void aTruncatedStreamFails(String lines) throws IOException {
        respond(OK + lines.replace(";", "\r\n"));
        daemon.shutdownOutput();

        assertThatThrownBy(() -> get().bodyStream().readAllBytes()).hasMessage("the daemon's response is incomplete");
    }

    @Test
    void readsARejectionThatPrecedesTheEndOfTheRequest() throws IOException {
        respond("HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n");
        daemon.close();

        assertThat(ApiExchange.send(client, "POST", "/a", "text/plain", new byte[1])
                        .status())
                .isEqualTo(413);
    }

    @Test
    void closingTheOutputLeavesTheInputOpen() throws IOException {
        client.output().close();
        assertThat(daemon.read(ByteBuffer.allocate(1))).isNegative();
        respond("a");

        assertThat(client.input().read()).isEqualTo('a');
    }

    private void respond(String text) throws IOException {
        daemon.write(StandardCharsets.US_ASCII.encode(text));
    }

    private ApiExchange get() throws IOException {
        return ApiExchange.send(client, "GET", "/info", "", new byte[0]);
    }
}
