package io.skep.engine.file;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.Digests;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Arrays;
import java.util.Random;
import java.util.zip.GZIPInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Archives are read back with an independent tar implementation. */
class TarOutputTest {
    @Test
    void preservesValuesThatOverflowTheHeader() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        FileTime early = FileTime.from(Instant.ofEpochSecond(-5));
        String name = "long/".repeat(40) + "name";
        new TarOutput(bytes, true)
                .begin(
                        new TreeArchive.Status(0104755, 2_000_000_000L, 7, 9L << 30, early, 0, 0, 1, 0, 0),
                        name,
                        TarConstants.LF_NORMAL,
                        "",
                        new byte[0]);

        TarArchiveEntry entry = new TarArchiveInputStream(new ByteArrayInputStream(bytes.toByteArray())).getNextEntry();
        assertThat(entry.isCheckSumOK()).isTrue();
        assertThat(entry.getName()).isEqualTo(name);
        assertThat(entry.getMode()).isEqualTo(04755);
        assertThat(entry.getLongUserId()).isEqualTo(2_000_000_000L);
        assertThat(entry.getSize()).isEqualTo(9L << 30);
        assertThat(entry.getLastModifiedTime()).isEqualTo(early);
    }

    @Test
    void layerMatchesDigestsAndResumesCompression(@TempDir Path directory) throws IOException {
        byte[] noise = new byte[1 << 20];
        new Random(1).nextBytes(noise);
        byte[] content = Arrays.copyOf(noise, 12 << 20);
        Path upper = Files.createDirectory(directory.resolve("upper"));
        Files.write(upper.resolve("file"), content);

        ByteArrayOutputStream out = new ByteArrayOutputStream();
        String diffId = LayerArchive.write(upper, out, false);

        byte[] packed = out.toByteArray();
        byte[] plain = new GZIPInputStream(new ByteArrayInputStream(packed)).readAllBytes();
        assertThat(diffId).isEqualTo(Digests.of(plain)).isEqualTo(LayerArchive.diffId(upper));
        assertThat(packed.length).isLessThan(5 << 20);
        TarArchiveInputStream tar = new TarArchiveInputStream(new ByteArrayInputStream(plain));
        assertThat(tar.getNextEntry().getName()).isEqualTo("file");
        assertThat(Arrays.mismatch(tar.readAllBytes(), content)).isEqualTo(-1);
    }
}
