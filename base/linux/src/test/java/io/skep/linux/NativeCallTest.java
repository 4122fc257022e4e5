package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NativeCallTest {
    @TempDir
    private Path directory;

    @Test
    void passesAllSixArguments() {
        try (NativeCall call = new NativeCall()) {
            MemorySegment text = call.allocate(64);
            int length = call.call(
                    NativeCall.function("snprintf"),
                    text.address(),
                    64,
                    call.pointer("%ld %ld %s"),
                    Long.MIN_VALUE,
                    Long.MAX_VALUE,
                    call.pointer("six"));

            assertThat(text.getString(0)).isEqualTo(Long.MIN_VALUE + " " + Long.MAX_VALUE + " six");
            assertThat(length).isEqualTo(text.getString(0).length());
        }
    }

    @Test
    void negativeResultThrowsWithErrnoText() {
        assertThatThrownBy(() -> LinuxFiles.open(directory.resolve("none"), LinuxFiles.O_RDONLY))
                .isInstanceOfSatisfying(
                        LinuxException.class, e -> assertThat(e.errno()).isEqualTo(LinuxException.ENOENT))
                .hasMessage("open " + directory.resolve("none") + ": no such file or directory");
    }

    @Test
    void resolvesPathUnderGivenRoot() throws Exception {
        Files.writeString(directory.resolve("file"), "text");
        Files.createSymbolicLink(directory.resolve("link"), Path.of("/../file"));
        int root = LinuxFiles.open(directory, LinuxFiles.O_DIRECTORY);
        int file = LinuxFiles.openUnder(root, "link", LinuxFiles.O_RDONLY);
        try (NativeCall call = new NativeCall()) {
            MemorySegment into = call.allocate(16);

            assertThat(LinuxPipes.read(file, into)).isEqualTo(4);
            assertThat(into.getString(0, StandardCharsets.UTF_8)).isEqualTo("text");
            assertThat(LinuxPipes.read(file, into)).isZero();
        } finally {
            LinuxFiles.close(file);
            LinuxFiles.close(root);
        }
    }
}
