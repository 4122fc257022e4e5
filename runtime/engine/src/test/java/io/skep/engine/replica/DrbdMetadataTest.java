package io.skep.engine.replica;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests seeds with the real drbdmeta, which {@code testing/lib/drbd-tools} fetches. */
@Tag("privileged")
final class DrbdMetadataTest {
    private static final String DRBDMETA = "/var/cache/skep-tests/drbd-utils/drbdmeta";
    private static final long UNIT = DataRange.UNIT_BYTES;
    private static final long TEBIBYTE = 1L << 40;
    private static final long GENERATION = 0x1234_0000_0000L;

    @TempDir
    private Path directory;

    @Test
    void dataBeyondOneTebibyteIsMarked() throws IOException {
        List<DataRange> ranges = List.of(
                new DataRange(0, 3 * UNIT),
                new DataRange(TEBIBYTE - 4 * UNIT, TEBIBYTE + 9000 * UNIT),
                new DataRange(3 * TEBIBYTE - UNIT, 3 * TEBIBYTE));

        assertThat(write(DRBDMETA, DrbdSeed.of(GENERATION, 3 * TEBIBYTE, ranges)))
                .contains("0x0000123400000000;", "# bits-set " + 64 * (3 + 9004 + 1) + ";");
    }

    @Test
    void theLongestListIsReadBackWhole() throws IOException {
        List<DataRange> ranges = LongStream.range(0, 4096)
                .mapToObj(i -> new DataRange(i * 1031 * UNIT, (i * 1031 + 3) * UNIT))
                .toList();

        assertThat(write(DRBDMETA, DrbdSeed.of(GENERATION, TEBIBYTE + (129L << 30) + (1 << 20), ranges)))
                .contains("0x0000123400000000;", "# bits-set " + 64 * 3 * 4096 + ";");
    }

    @Test
    void theFirstReplicaHasNoMarks() throws IOException {
        assertThat(write(DRBDMETA, DrbdSeed.empty(128L << 30))).contains("la-size-sect 268435456;", "# bits-set 0;");
    }

    @Test
    void aLostMarkLeadsToAFullSync() throws IOException {
        Path forgetful = Files.writeString(directory.resolve("drbdmeta"), """
                #!/bin/sh
                [ "$6" != dump-md ] || dd if=/dev/zero of="$4" bs=1 seek=36864 count=1 conv=notrunc,fsync status=none
                exec %s "$@"
                """.formatted(DRBDMETA));
        DrbdSeed seed = DrbdSeed.of(GENERATION, 128L << 30, List.of(new DataRange(0, 3 * UNIT)));

        // The generation 4 marks a replica that was just created.
        assertThat(write(Files.setAttribute(forgetful, "unix:mode", 0700).toString(), seed))
                .contains("0x0000000000000004;", "la-size-sect 0;")
                .doesNotContain("0x0000123400000000;");
    }

    /** Returns what drbdmeta reads afterwards. */
    private String write(String program, DrbdSeed seed) throws IOException {
        Path image = directory.resolve("meta.img");
        try (RandomAccessFile file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength((seed.sizeBytes() / (32L << 30) + 3) << 20);
        }
        Path dump = directory.resolve("dump");
        LoopFile loop = new LoopFile(image.toRealPath());
        try {
            new DrbdMetadata(program, "999", loop.attach(0)).write(seed, dump);
        } finally {
            loop.detach();
        }
        assertThat(dump).doesNotExist();
        Programs.runInto(dump, DRBDMETA, "--force", "999", "v08", image.toString(), "flex-external", "dump-md");
        return Files.readString(dump);
    }
}
