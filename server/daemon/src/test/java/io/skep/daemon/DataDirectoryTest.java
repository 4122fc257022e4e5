package io.skep.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("privileged")
class DataDirectoryTest {
    @TempDir
    private Path directory;

    @Test
    void collectsGarbageByDefaultOnlyIfNew(@TempDir Path parent) throws Exception {
        DataDirectory.open(parent.resolve("new")).close();
        try (DataDirectory reopened = DataDirectory.open(parent.resolve("new"))) {
            assertThat(reopened.collectsGarbageByDefault()).isTrue();
        }
        Files.writeString(Files.createDirectory(parent.resolve("old")).resolve("engine-id"), "id");
        try (DataDirectory upgraded = DataDirectory.open(parent.resolve("old"))) {
            assertThat(upgraded.collectsGarbageByDefault()).isFalse();
        }
    }

    @Test
    void rejectsDockerDataRoot() throws Exception {
        for (String name : List.of("buildkit", "containers", "image", "swarm", "volumes")) {
            Files.createDirectory(directory.resolve(name));
        }
        assertThatThrownBy(() -> DataDirectory.open(directory))
                .hasMessageStartingWith("data-root " + directory + " belongs to a Docker Engine");
    }
}
