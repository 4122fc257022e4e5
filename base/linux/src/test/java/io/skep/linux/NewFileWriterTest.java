package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class NewFileWriterTest {
    @TempDir
    private Path directory;

    @Test
    void appendsBytesAndCopiesAndSetsMetadata() throws IOException {
        Path file = directory.resolve("file");
        Path source = Files.writeString(directory.resolve("source"), "0123456789");
        int uid = (int) Files.getAttribute(source, "unix:uid");
        int gid = (int) Files.getAttribute(source, "unix:gid");
        Instant modified = Instant.parse("2001-02-03T04:05:06Z");
        int from = LinuxFiles.open(source, LinuxFiles.O_RDONLY);
        try (NewFileWriter writer = new NewFileWriter(file)) {
            writer.copy(from, 4);
            writer.write("-".getBytes(StandardCharsets.UTF_8));
            writer.copy(from, 6);
            assertThatThrownBy(() -> writer.copy(from, 1)).hasMessage("source file was truncated during the copy");
            writer.setMetadata(uid, gid, 04750, Map.of(), modified);
        } finally {
            LinuxFiles.close(from);
        }
        assertThat(file).hasContent("0123-456789");
        assertThat((int) Files.getAttribute(file, "unix:mode") & 07777)
                .as("chown clears the setuid bit, so it must come first")
                .isEqualTo(04750);
        assertThat(Files.getLastModifiedTime(file).toInstant()).isEqualTo(modified);
    }

    @Test
    void neverWritesThroughASymlink() throws IOException {
        Path target = directory.resolve("target");
        Path link = Files.createSymbolicLink(directory.resolve("link"), target);
        assertThatThrownBy(() -> new NewFileWriter(link))
                .isInstanceOfSatisfying(
                        LinuxException.class, e -> assertThat(e.errno()).isEqualTo(LinuxException.EEXIST));
        assertThat(target).doesNotExist();
    }
}
