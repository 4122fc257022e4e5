package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("privileged")
final class NetworkNamespaceTest {
    @Test
    void processNamespaceIsEnteredFromAThreadInAnotherNamespace(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("other");
        NetworkNamespace other = NetworkNamespace.create(file);
        try {
            Path own = Files.readSymbolicLink(Path.of("/proc/self/ns/net"));
            assertThat(other.run(NetworkNamespaceTest::current)).isNotEqualTo(own);
            assertThat(other.run(() -> NetworkNamespace.ofProcess().run(NetworkNamespaceTest::current)))
                    .isEqualTo(own);
        } finally {
            NetworkNamespace.delete(file);
        }
    }

    private static Path current() throws IOException {
        return Files.readSymbolicLink(Path.of("/proc/thread-self/ns/net"));
    }
}
