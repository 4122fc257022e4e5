package io.skep.engine.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.EngineException;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
class PaxInputTest {
    private static final int BLOCK_BYTES = 512;
    private static final int KIND_AT = 156;

    /** Returns an archive with one file whose extended header has this record. */
    private static byte[] archive(String key, String value) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(out)) {
            TarArchiveEntry extended = new TarArchiveEntry("extended", (byte) 'x');
            byte[] record = PaxInput.record((key + "=" + value + "\n").getBytes(StandardCharsets.UTF_8));
            extended.setSize(record.length);
            tar.putArchiveEntry(extended);
            tar.write(record);
            tar.closeArchiveEntry();
            TarArchiveEntry file = new TarArchiveEntry("file");
            file.setSize(3);
            tar.putArchiveEntry(file);
            tar.write(new byte[] {1, 2, 3});
            tar.closeArchiveEntry();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return out.toByteArray();
    }

    private static int read(byte[] archive) throws IOException {
        int entries = 0;
        try (TarArchiveInputStream tar = TreeArchive.entries(new ByteArrayInputStream(archive))) {
            while (TreeArchive.next(tar) != null) {
                entries++;
                tar.readAllBytes();
            }
        }
        return entries;
    }

    @Test
    void rejectsInvalidSize() throws IOException {
        assertThat(read(archive("size", "3"))).isEqualTo(1);
        for (String size : new String[] {"-3", "9223372036854775807", "x"}) {
            assertThatThrownBy(() -> read(archive("size", size)))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("invalid size in extended header: " + size);
        }
    }

    Generator<byte[]> damaged() {
        Map<String, String> records = Map.of(
                "path",
                "a/\u00e9",
                "size",
                "3",
                "GNU.sparse.map",
                "0,1,2,1",
                "SCHILY.xattr.user.a",
                "b",
                "mtime",
                "1.5");
        Generator<byte[]> samples = random -> {
            String key = Generators.of("GNU.sparse.map", "SCHILY.xattr.user.a", "mtime", "path", "size")
                    .next(random);
            char kind = Generators.characters("05LKSxgX1").next(random);
            byte[] archive = archive(key, records.getOrDefault(key, ""));
            archive[2 * BLOCK_BYTES + KIND_AT] = (byte) kind;
            return archive;
        };
        // The headers are the first and third block; the second is the record.
        Generator<Integer> places = Generators.integers(0, 4 * BLOCK_BYTES - 1);
        Generator<Integer> sizes = Generators.integers(124, 157);
        return random -> {
            byte[] archive = samples.next(random);
            int place = Generators.oneOf(
                            places,
                            sizes,
                            sizes.map(at -> at + 2 * BLOCK_BYTES),
                            places.map(at -> BLOCK_BYTES + at % 24))
                    .next(random);
            byte value = Generators.oneOf(Generators.bytes(), Generators.of((byte) '9', (byte) 0x80, (byte) 0xff))
                    .next(random);
            int length = Generators.integers(0, 5000).next(random);
            archive[place] = value;
            for (int header = 0; header < 4; header++) {
                seal(archive, header * BLOCK_BYTES);
            }
            return length > 2500 ? archive : Arrays.copyOf(archive, length);
        };
    }

    /** Recomputes a header's checksum, which the parser checks first. */
    private static void seal(byte[] archive, int header) {
        if (header == BLOCK_BYTES) {
            return;
        }
        int sum = 8 * ' ';
        for (int at = 0; at < BLOCK_BYTES; at++) {
            sum += at >= 148 && at < 156 ? 0 : archive[header + at] & 0xff;
        }
        if (sum > 8 * ' ') {
            byte[] digits = "%06o\0 ".formatted(sum).getBytes(StandardCharsets.US_ASCII);
            System.arraycopy(digits, 0, archive, header + 148, digits.length);
        }
    }

    @Property
    void parsesOrRejectsAnyArchive(@From("damaged") byte[] archive) {
        try {
            assertThat(read(archive)).isLessThan(10);
        } catch (IOException | EngineException e) {
            assertThat(e.getMessage()).isNotEmpty();
        }
    }
}
