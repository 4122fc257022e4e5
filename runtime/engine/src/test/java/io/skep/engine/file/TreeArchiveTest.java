package io.skep.engine.file;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("privileged")
final class TreeArchiveTest {
    private final ByteArrayOutputStream archive = new ByteArrayOutputStream();
    private final TarArchiveOutputStream tar = new TarArchiveOutputStream(archive);

    @Test
    void entriesReplaceExistingFiles(@TempDir Path directory) throws IOException {
        Files.createDirectories(directory.resolve("a/full/of"));
        Files.createSymbolicLink(directory.resolve("a/link"), Path.of("/nowhere"));
        Files.writeString(directory.resolve("a/file"), "a longer text that was there");
        file("a/full", "1");
        file("a/link", "2");
        file("a/file", "3");
        file("a/twice", "first");
        file("a/twice", "last");
        extract(directory);
        assertThat(directory.resolve("a/full")).hasContent("1");
        assertThat(directory.resolve("a/link")).hasContent("2").isRegularFile();
        assertThat(Files.isSymbolicLink(directory.resolve("a/link"))).isFalse();
        assertThat(directory.resolve("a/file")).hasContent("3");
        assertThat(directory.resolve("a/twice")).hasContent("last");
    }

    @Test
    void replacedDirectoryReceivesNoMoreFiles(@TempDir Path directory) throws IOException {
        Files.createDirectory(directory.resolve("other"));
        file("a/one", "1");
        TarArchiveEntry link = new TarArchiveEntry("a", TarConstants.LF_SYMLINK);
        link.setLinkName("other");
        tar.putArchiveEntry(link);
        tar.closeArchiveEntry();
        file("a/two", "2");
        extract(directory);
        assertThat(directory.resolve("other")).isDirectoryNotContaining(file -> file.endsWith("one"));
        assertThat(directory.resolve("other/two")).hasContent("2");
    }

    private void file(String name, String content) throws IOException {
        byte[] bytes = content.getBytes(StandardCharsets.US_ASCII);
        TarArchiveEntry entry = new TarArchiveEntry(name);
        entry.setSize(bytes.length);
        tar.putArchiveEntry(entry);
        tar.write(bytes);
        tar.closeArchiveEntry();
    }

    private void extract(Path directory) throws IOException {
        tar.close();
        try (ConfinedRoot root = ConfinedRoot.of(directory)) {
            TreeArchive.extract(root, "", new ByteArrayInputStream(archive.toByteArray()), false);
        }
    }

    @Test
    void textIsNotDetectedAsArchive() {
        assertThat(TreeArchive.isArchive("bee ".repeat(128).getBytes(StandardCharsets.US_ASCII)))
                .isFalse();
    }
}
