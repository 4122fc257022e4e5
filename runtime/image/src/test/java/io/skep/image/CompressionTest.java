package io.skep.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads what the real zstd programs write. */
@Tag("slow")
final class CompressionTest {
    private static final int PART_BYTES = 9 << 20;

    /** Random bytes twice, further apart than the default window. */
    private final byte[] plain = new byte[2 * PART_BYTES];

    private Path file;

    @BeforeEach
    void writeFile(@TempDir Path directory) throws IOException {
        byte[] part = new byte[1 << 20];
        new Random(1).nextBytes(part);
        System.arraycopy(part, 0, plain, 0, part.length);
        System.arraycopy(part, 0, plain, PART_BYTES, part.length);
        file = Files.write(directory.resolve("plain"), plain);
    }

    /** Reading from a pipe, zstd does not know the input size, and so declares the full window. */
    private byte[] compress(String command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder("sh", "-c", "cat \"$0\" | " + command, file.toString())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        byte[] compressed = process.getInputStream().readAllBytes();
        assertThat(process.waitFor()).as(command).isZero();
        return compressed;
    }

    private static byte[] decompress(byte[] compressed) throws IOException {
        try (InputStream in = Compression.decompress(new ByteArrayInputStream(compressed))) {
            return in.readAllBytes();
        }
    }

    @Test
    void readsLargeWindowsAndSkippableFrames() throws Exception {
        for (String command : List.of("zstd", "zstd --long=27", "zstd --long=29", "pzstd -1 -p 2")) {
            assertThat(Arrays.mismatch(decompress(compress(command)), plain))
                    .as(command)
                    .isEqualTo(-1);
        }
    }

    @Test
    void reportsBadZstdData() throws Exception {
        assertThatThrownBy(() -> decompress(compress("zstd --long=30")))
                .hasMessage("zstd: the window is larger than 512 MiB; compress with --long=29 or less");
        byte[] compressed = compress("zstd");
        assertThatThrownBy(() -> decompress(Arrays.copyOf(compressed, compressed.length - 1)))
                .hasMessage("zstd: unexpected EOF");
        compressed[1000] ^= 1;
        assertThatThrownBy(() -> decompress(compressed))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("checksum");
    }

    @Test
    void namesTheLibraryWhenTheJavaDecoderFails() throws Exception {
        try (InputStream in = new JavaZstdStream(new ByteArrayInputStream(compress("zstd")))) {
            assertThat(Arrays.mismatch(in.readAllBytes(), plain)).isEqualTo(-1);
        }
        for (String command : List.of("zstd --long=27", "pzstd -1 -p 2")) {
            try (InputStream in = new JavaZstdStream(new ByteArrayInputStream(compress(command)))) {
                assertThatThrownBy(in::readAllBytes).as(command).hasMessageContaining("install libzstd");
            }
        }
    }
}
