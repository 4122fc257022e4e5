package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class AtomicFilesTest {
    @TempDir
    private Path directory;

    @Test
    void replacesTheFileAndTheTemporaryFileOfACrash() throws IOException {
        Path file = Files.writeString(directory.resolve("record"), "old");
        Path reader = Files.createLink(directory.resolve("reader"), file);
        Files.writeString(directory.resolve("record.new"), "a longer, half-written record");
        AtomicFiles.write(file, "new".getBytes(StandardCharsets.UTF_8));
        assertThat(file).hasContent("new");
        assertThat(reader).as("the old file is never modified").hasContent("old");
        assertThat(directory.resolve("record.new")).doesNotExist();
    }

    @Test
    void failedWriteKeepsTheOldContent() throws IOException {
        Path file = Files.writeString(directory.resolve("record"), "old");
        Files.createDirectory(directory.resolve("record.new"));
        assertThatThrownBy(() -> AtomicFiles.write(file, new byte[1])).isInstanceOf(IOException.class);
        assertThat(file).hasContent("old");
    }

    @Test
    void deletesATreeWithoutFollowingSymlinks() throws IOException {
        Path kept = Files.writeString(
                Files.createDirectory(directory.resolve("outside")).resolve("data"), "kept");
        Path tree = directory.resolve("tree");
        Files.createSymbolicLink(Files.createDirectories(tree.resolve("a/b")).resolve("link"), kept.getParent());
        AtomicFiles.deleteTree(tree);
        AtomicFiles.deleteTree(tree);
        assertThat(tree).doesNotExist();
        assertThat(kept).hasContent("kept");
    }
}
