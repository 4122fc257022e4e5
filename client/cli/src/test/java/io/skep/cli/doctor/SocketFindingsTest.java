package io.skep.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SocketFindingsTest {
    @Test
    void reportsASecondEngineAndTheDeadFileThatItLeaves(@TempDir Path root) throws IOException {
        Files.createFile(Files.createDirectories(root.resolve("etc/systemd/system/sockets.target.wants"))
                .resolve("skepd.socket"));
        Path path = Files.createDirectory(root.resolve("run")).resolve("docker.sock");
        try (var _ = listen(path)) {
            assertThat(SocketFindings.of(root)).isEmpty();
            try (var _ = listen(path)) {
                assertThat(SocketFindings.of(root).getFirst().message()).startsWith("a second engine");
            }
            assertThat(SocketFindings.of(root).getFirst().message()).contains("was replaced or deleted");
        }
        assertThat(SocketFindings.of(root)).as("a stopped daemon").isEmpty();
    }

    private static ServerSocketChannel listen(Path path) throws IOException {
        Files.deleteIfExists(path);
        return ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(UnixDomainSocketAddress.of(path));
    }
}
