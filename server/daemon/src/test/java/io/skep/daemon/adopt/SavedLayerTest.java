package io.skep.daemon.adopt;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class SavedLayerTest {
    @Test
    void anArchiveThatEndsEarlyIsAnError(@TempDir Path directory) throws Exception {
        Files.writeString(Files.createDirectory(directory.resolve("data")).resolve("rows"), "r".repeat(512));
        Files.writeString(directory.resolve("data/words"), "w".repeat(100_000));
        Path file = directory.resolve("archive");
        HostCommand.run("tar", "-C", directory.toString(), "--sort=name", "-b1", "-cf", file.toString(), "data");
        byte[] archive = Files.readAllBytes(file);

        ByteArrayOutputStream saved = new ByteArrayOutputStream();
        assertThat(SavedLayer.copy(new ByteArrayInputStream(archive), saved, true))
                .isTrue();
        assertThat(saved.toByteArray()).isEqualTo(archive);
        assertThat(copy(new byte[1024])).as("the archive of a socket").isFalse();

        // In a header, in a file, between two files, and before the end.
        for (int length : new int[] {100, 1100, 1536, archive.length - 1024}) {
            assertThatThrownBy(() -> copy(Arrays.copyOf(archive, length)))
                    .as("%s bytes", length)
                    .hasMessageContaining("incomplete");
        }
    }

    private static boolean copy(byte[] archive) throws IOException {
        return SavedLayer.copy(new ByteArrayInputStream(archive), new ByteArrayOutputStream(), true);
    }
}
