package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JsonOutputTest {
    @TempDir
    private Path directory;

    @Test
    void reportsPrintTheResponseAndKeepTheirExitCodes() throws IOException {
        String problems = """
        {"Steps":[{"Name":"a\\u009b","Error":"disk full"}],"Differences":[{"What":"gone"}],"Allowed":false}
        """;
        Path socket = directory.resolve("api.sock");
        try (ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            server.bind(UnixDomainSocketAddress.of(socket));
            Thread.ofPlatform().daemon().start(() -> respond(server, problems));
            String host = "-H unix://" + socket + " ";
            for (String command :
                    List.of("access check anna ps", "backup run", "backup status", "net check", "status")) {
                assertThat(CliRun.of(host + command + " --format json"))
                        .as(command)
                        .isEqualTo(new CliRun(1, problems, ""));
                assertThat(CliRun.of(host + command).code()).as(command).isEqualTo(1);
            }
            for (String command : List.of(
                    "access ls",
                    "backup check",
                    "backup ls",
                    "job ls",
                    "node policy",
                    "node preview-drain oak",
                    "node preview-loss",
                    "node rebalance --dry-run",
                    "registry ls",
                    "secret versions a",
                    "top",
                    "volume inspect a",
                    "volume ls",
                    "volume policy",
                    "why web")) {
                assertThat(CliRun.of(host + command + " --format json"))
                        .as(command)
                        .isEqualTo(new CliRun(0, problems, ""));
                assertThat(CliRun.of(host + command).code()).as(command).isZero();
            }
        }
    }

    private static void respond(ServerSocketChannel server, String body) {
        while (server.isOpen()) {
            try (SocketChannel client = server.accept()) {
                InputStream request = Channels.newInputStream(client);
                if (request.read() >= 0) {
                    client.write(
                            StandardCharsets.UTF_8.encode("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: "
                                    + body.length() + "\r\n\r\n" + body));
                    request.transferTo(OutputStream.nullOutputStream());
                }
            } catch (IOException _) {
                // The client has disconnected, or the test has closed the server.
            }
        }
    }

    @Test
    void daemonConfiguration() throws IOException {
        String file =
                " --config-file " + Files.writeString(directory.resolve("daemon.json"), "{\"labels\": [\"a=b\"]}");
        assertThat(CliRun.of("daemon config --format json" + file).json().list("Settings"))
                .map(setting -> setting.text("Key") + " " + setting.text("Value"))
                .contains("labels a=b");
    }

    @Test
    void certificates() throws IOException {
        String option = " --dir " + directory.resolve("certs");
        assertThat(CliRun.of("certs init" + option).code()).isZero();
        assertThat(CliRun.of("certs show --format json" + option).json().list())
                .map(entry -> entry.text("Kind"))
                .containsExactly("authority");
    }

    @Test
    void composeFilesKeepNumbersAndEmptyValues() throws IOException {
        Path file = Files.writeString(
                directory.resolve("compose.yaml"),
                "services: {web: {image: a, scale: 2, cpus: 0.5, environment: {A: null}}}");
        JsonView project =
                CliRun.of("stack config shop --format json -c " + file).json();
        assertThat(project.number("services", "web", "scale")).isEqualTo(2);
        assertThat(project.decimal("services", "web", "cpus")).isEqualTo(0.5);
        assertThat(project.fields("services", "web", "environment")).containsKey("A");
    }

    @Test
    void unsupportedFormatsAreUsageErrors() {
        for (String command : List.of(
                "node rebalance --format json",
                "recover --format json",
                "secret rotate a b --format json",
                "volume inspect a --format text",
                "volume ls --format xml")) {
            CliRun run = CliRun.of("-H unix://" + directory.resolve("none") + " " + command);
            assertThat(run.code()).as(command).isEqualTo(2);
            assertThat(run.err()).contains("--format");
        }
    }
}
