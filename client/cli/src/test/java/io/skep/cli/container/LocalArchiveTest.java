package io.skep.cli.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LocalArchiveTest {
    private final LocalArchive archive = new LocalArchive(false, _ -> {});

    @Test
    void writesNothingOutsideTheTarget(@TempDir Path directory) throws IOException {
        for (String name : List.of("tree/../outside", "tree/link/outside", "outside")) {
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            try (TarArchiveOutputStream tar = new TarArchiveOutputStream(bytes)) {
                TarArchiveEntry link = new TarArchiveEntry("tree/link", TarConstants.LF_SYMLINK);
                link.setLinkName("..");
                for (TarArchiveEntry entry : List.of(new TarArchiveEntry("tree/"), link, new TarArchiveEntry(name))) {
                    tar.putArchiveEntry(entry);
                    tar.closeArchiveEntry();
                }
            }
            assertThatThrownBy(() ->
                            archive.unpack(new ByteArrayInputStream(bytes.toByteArray()), directory.resolve("copy")))
                    .hasMessageContaining("leads out of");
            assertThat(directory.resolve("outside")).doesNotExist();
        }
    }

    @Test
    void keepsTheOldFileIfTheArchiveIsTruncated(@TempDir Path directory) throws IOException {
        Path dump = Files.write(directory.resolve("dump"), new byte[100_000]);
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        archive.pack(dump, "dump", bytes);
        assertThatThrownBy(() -> archive.unpack(new ByteArrayInputStream(bytes.toByteArray(), 0, 50_000), dump))
                .isInstanceOf(IOException.class);
        assertThat(dump).hasSize(100_000);
        assertThat(directory.toFile().list()).containsExactly("dump");
    }
}
