package io.skep.engine.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.containerd.types.Mount;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Files of layers that are not mounted. */
@Tag("privileged")
class LayeredFileReaderTest {
    @TempDir
    Path upper;

    @TempDir
    Path lower;

    private LayeredFileReader files() {
        return new LayeredFileReader(List.of(Mount.newBuilder()
                .setType("overlay")
                .addOptions("lowerdir=" + lower)
                .addOptions("upperdir=" + upper)
                .build()));
    }

    @Test
    void resolvesSymlinksWithinLayers() throws IOException {
        Files.createSymbolicLink(upper.resolve("settings"), Path.of("/etc"));
        assertThat(files().text("/settings/passwd")).isEmpty();

        Files.createSymbolicLink(Files.createDirectory(lower.resolve("etc")).resolve("passwd"), Path.of("../../users"));
        Files.writeString(upper.resolve("users"), "bee:x:7:8:Jürgen", StandardCharsets.ISO_8859_1);
        assertThat(files().text("/settings/passwd").orElseThrow()).startsWith("bee:x:7:8:J");
    }

    @Test
    void honoursWhiteoutsAndOpaqueDirectories() throws IOException {
        Files.createDirectories(lower.resolve("deleted/in"));
        Files.createDirectories(lower.resolve("covered/in"));
        assertThat(files().missing("/covered/in")).isEmpty();
        LinuxFiles.makeNode(upper.resolve("deleted"), 0020000, 0, 0);
        LinuxFiles.setExtendedAttribute(
                Files.createDirectory(upper.resolve("covered")), "trusted.overlay.opaque", new byte[] {'y'});

        assertThat(files().missing("/deleted/in")).containsExactly("deleted/in", "deleted");
        assertThat(files().missing("/covered/in")).containsExactly("covered/in");
    }

    @Test
    void reportsSymlinkLoop() throws IOException {
        Files.createSymbolicLink(upper.resolve("etc"), Path.of("/etc"));

        assertThatThrownBy(() -> files().text("/etc/passwd"))
                .hasMessage("/etc/passwd: too many levels of symbolic links");
    }
}
