package io.skep.engine.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.linux.NativeDeflate;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
final class ParallelGzipTest {
    private static final int BLOCK = DeflateBlock.INPUT_BYTES;

    @ParameterizedTest
    @ValueSource(ints = {0, 1, BLOCK - 1, BLOCK, BLOCK + 1, 20 * BLOCK, 20 * BLOCK + 77})
    void resultDependsOnlyOnTheInput(int size) throws IOException {
        byte[] data = mixed(size);

        byte[] compressed = compress(data, 4, 100_003);

        assertThat(decompress(compressed)).isEqualTo(data);
        assertThat(compress(data, 1, 4096)).isEqualTo(compressed);
    }

    @ParameterizedTest
    @ValueSource(ints = {BLOCK - 1, 4 * BLOCK})
    void hardlyEnlargesRandomData(int size) throws IOException {
        byte[] data = new byte[size];
        new Random(1).nextBytes(data);

        byte[] compressed = compress(data, 2, BLOCK);

        assertThat(decompress(compressed)).isEqualTo(data);
        assertThat(compressed.length).isLessThan(size + size / 1000);
    }

    @ParameterizedTest
    @ValueSource(ints = {BLOCK, BLOCK + 1, 20 * BLOCK, 20 * BLOCK + 77})
    void joinsBlocksFromIsalAndZlib(int size) throws IOException {
        assumeTrue(NativeDeflate.find().isPresent(), "ISA-L is not installed");
        byte[] data = mixed(size);

        byte[] compressed = compress(data, 4, 100_003, NativeDeflate.find());

        assertThat(decompress(compressed)).isEqualTo(data);
        assertThat(compressed).hasSizeLessThan(size * 2 / 3).isNotEqualTo(compress(data, 4, BLOCK));
    }

    @Test
    void isalStoresABlockOfWhichOnlyTheSampleShrinks() throws IOException {
        assumeTrue(NativeDeflate.find().isPresent(), "ISA-L is not installed");
        byte[] data = new byte[2 * BLOCK];
        new Random(1).nextBytes(data);
        // Too far apart for a match within the block.
        System.arraycopy(data, 0, data, BLOCK / 2, 512);

        assertThat(decompress(compress(data, 2, BLOCK, NativeDeflate.find()))).isEqualTo(data);
    }

    @Test
    void compressesAgainRightAfterRandomData() throws IOException {
        byte[] data = new byte[12 * BLOCK];
        new Random(1).nextBytes(data);
        Arrays.fill(data, 8 * BLOCK, data.length, (byte) 'x');

        assertThat(compress(data, 2, BLOCK).length).isLessThan(8 * BLOCK + BLOCK / 10);
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 20})
    void reportsAFailedWriteAndWritesNothingAfterIt(int blocks) {
        AtomicInteger writes = new AtomicInteger();
        OutputStream full = new OutputStream() {
            @Override
            public void write(int value) throws IOException {
                write(new byte[1], 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                if (writes.incrementAndGet() == 3) {
                    throw new IOException("No space left on device");
                }
            }
        };

        assertThatThrownBy(() -> {
                    try (ParallelGzip gzip = new ParallelGzip(full, 4, Optional.empty())) {
                        gzip.write(mixed(blocks * BLOCK));
                        gzip.finish();
                    }
                })
                .hasMessage("No space left on device");
        assertThat(writes).hasValue(3);
    }

    /** Returns runs of random bytes and of repetitions, which also reach across the ends of blocks. */
    private static byte[] mixed(int size) {
        Random random = new Random(size);
        byte[] data = new byte[size];
        random.nextBytes(data);
        for (int start = 1000; start < size; start += 3 * BLOCK + random.nextInt(BLOCK)) {
            for (int i = start; i < Math.min(size, start + 2 * BLOCK); i++) {
                data[i] = data[i - 100];
            }
        }
        return data;
    }

    private static byte[] compress(byte[] data, int threads, int writeBytes) throws IOException {
        return compress(data, threads, writeBytes, Optional.empty());
    }

    private static byte[] compress(byte[] data, int threads, int writeBytes, Optional<NativeDeflate> faster)
            throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (ParallelGzip gzip = new ParallelGzip(out, threads, faster)) {
            for (int offset = 0; offset < data.length; offset += writeBytes) {
                gzip.write(data, offset, Math.min(writeBytes, data.length - offset));
            }
            gzip.finish();
        }
        return out.toByteArray();
    }

    private static byte[] decompress(byte[] compressed) throws IOException {
        try (GZIPInputStream in = new GZIPInputStream(new ByteArrayInputStream(compressed))) {
            return in.readAllBytes();
        }
    }
}
