package io.skep.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.linux.UnixListeners;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class ApiSocketFileTest {
    @Test
    void putsTheSameFileBackOnceTheOtherListenerIsGone(@TempDir Path directory) throws IOException {
        Path path = directory.resolve("api.sock");
        try (var _ = listen(path)) {
            Path mounted = Files.createLink(directory.resolve("mounted"), path);
            String inode = UnixListeners.boundTo(path).getFirst();
            new ApiSocketFile(path, inode, directory).check();

            ApiSocketFile ofNextDaemon = new ApiSocketFile(path, inode, directory);
            try (var _ = listen(path)) {
                ofNextDaemon.check();
                assertThat(Files.isSameFile(path, mounted)).isFalse();
            }
            assertThat(UnixListeners.isDead(path)).isTrue();
            ofNextDaemon.check();
            assertThat(Files.isSameFile(path, mounted)).isTrue();

            Files.delete(path);
            ofNextDaemon.check();
            assertThat(UnixListeners.isDead(path)).isFalse();
        }
    }

    private static ServerSocketChannel listen(Path path) throws IOException {
        Files.deleteIfExists(path);
        return ServerSocketChannel.open(StandardProtocolFamily.UNIX).bind(UnixDomainSocketAddress.of(path));
    }
}
