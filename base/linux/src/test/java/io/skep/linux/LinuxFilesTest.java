package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class LinuxFilesTest {
    @TempDir
    private Path directory;

    /** Each path would name the file outside the root if the kernel resolved it normally. */
    @ParameterizedTest
    @ValueSource(strings = {"../data", "relative", "absolute/data"})
    void openUnderStaysBelowItsRoot(String path) throws IOException {
        Files.writeString(directory.resolve("data"), "outside");
        Path root = Files.createDirectory(directory.resolve("root"));
        Files.writeString(root.resolve("data"), "inside");
        Files.writeString(
                Files.createDirectories(Path.of(root + directory.toString())).resolve("data"), "inside");
        Files.createSymbolicLink(root.resolve("relative"), Path.of("../data"));
        Files.createSymbolicLink(root.resolve("absolute"), directory);
        int descriptor = LinuxFiles.open(root, LinuxFiles.O_DIRECTORY);
        int file = LinuxFiles.openUnder(descriptor, path, LinuxFiles.O_RDONLY);
        assertThat(Path.of("/proc/self/fd/" + file)).hasContent("inside");
        LinuxFiles.close(file);
        LinuxFiles.close(descriptor);
    }

    @Test
    void deleteUnderRemovesALinkButNoDirectory() throws IOException {
        Path target = Files.createDirectory(directory.resolve("target"));
        Files.createSymbolicLink(directory.resolve("link"), target);
        int descriptor = LinuxFiles.open(directory, LinuxFiles.O_DIRECTORY);
        assertThat(LinuxFiles.deleteUnder(descriptor, "link")).isTrue();
        assertThat(LinuxFiles.deleteUnder(descriptor, "target")).isFalse();
        LinuxFiles.close(descriptor);
        assertThat(directory.toFile().list()).containsExactly("target");
    }

    @Test
    void setModifiedDoesNotFollowASymlink() throws IOException {
        Path target = Files.writeString(directory.resolve("target"), "");
        Path link = Files.createSymbolicLink(directory.resolve("link"), target);
        Instant time = Instant.parse("2001-02-03T04:05:06Z");
        LinuxFiles.setModified(link, time);
        assertThat(Files.getLastModifiedTime(link, LinkOption.NOFOLLOW_LINKS).toInstant())
                .isEqualTo(time);
        assertThat(Files.getLastModifiedTime(target).toInstant()).isAfter(time);
    }

    @Test
    void errorNamesTheFileAndTheCause() {
        Path missing = directory.resolve("missing");
        assertThatThrownBy(() -> LinuxFiles.open(missing, LinuxFiles.O_RDONLY))
                .isInstanceOfSatisfying(
                        LinuxException.class, e -> assertThat(e.errno()).isEqualTo(LinuxException.ENOENT))
                .hasMessageContaining(missing.toString())
                .hasMessageContaining("such file or directory");
    }
}
