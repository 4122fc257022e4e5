package io.skep.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.linux.DockerGroup;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SocketFindingsTest {
    @Test
    void reportsASecondEngineAndTheDeadFileThatItLeaves(@TempDir Path root) throws IOException {
        Path path = install(root);
        try (var _ = listen(path)) {
            assertThat(SocketFindings.of(root)).isEmpty();
            try (var _ = listen(path)) {
                assertThat(SocketFindings.of(root).getFirst().message()).startsWith("a second engine");
            }
            assertThat(SocketFindings.of(root).getFirst().message()).contains("was replaced or deleted");
        }
        assertThat(SocketFindings.of(root)).as("a stopped daemon").isEmpty();
    }

    @Test
    void namesTheGroupDockerWhileItHasAccess(@TempDir Path root) throws IOException {
        Path path = install(root);
        DockerGroup group = DockerGroup.find(root).orElseThrow();
        try (var _ = listen(path)) {
            group.grant(path);
            assertThat(DoctorFindings.line(SocketFindings.of(root).getFirst()))
                    .contains("the group docker (ann, ben) may use", "root access", "touch /etc/skep/no-docker-group");

            group.revoke(path);
            assertThat(SocketFindings.of(root)).isEmpty();
            assertThat(Files.getPosixFilePermissions(path)).isEqualTo(PosixFilePermissions.fromString("rw-rw----"));
        }
    }

    /** Returns the socket's path. */
    private static Path install(Path root) throws IOException {
        Files.createFile(Files.createDirectories(root.resolve("etc/systemd/system/sockets.target.wants"))
                .resolve("skepd.socket"));
        Files.writeString(root.resolve("etc/group"), "skep:x:990:\ndocker:x:991:ann,ben\n");
        return Files.createDirectory(root.resolve("run")).resolve("docker.sock");
    }

    private static ServerSocketChannel listen(Path path) throws IOException {
        Files.deleteIfExists(path);
        return ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(UnixDomainSocketAddress.of(path));
    }
}
