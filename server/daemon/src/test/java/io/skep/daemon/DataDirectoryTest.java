package io.skep.daemon;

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
    private Path folder;

    /** Whoever brings the daemon.json of a Docker Engine may name its folder in it. */
    @Test
    void rejectsDockerDataRoot() throws Exception {
        for (String name : List.of("buildkit", "containers", "image", "swarm", "volumes")) {
            Files.createDirectory(folder.resolve(name));
        }
        assertThatThrownBy(() -> DataDirectory.open(folder))
                .hasMessageStartingWith("data-root " + folder + " belongs to a Docker Engine");
    }
}
