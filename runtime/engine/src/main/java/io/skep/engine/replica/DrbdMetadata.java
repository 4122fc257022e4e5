package io.skep.engine.replica;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The metadata of a replica whose disk is detached.
 *
 * @param program the name or path of {@code drbdmeta}
 * @param device holds the metadata
 */
record DrbdMetadata(String program, String minor, String device) {
    private static final Logger LOG = LoggerFactory.getLogger(DrbdMetadata.class);

    /** After the superblock, and an activity log of the size that {@link DrbdSeed#dump} sets. */
    private static final long BITMAP_OFFSET = (1 + 8) * 4096;

    private static final Pattern WORDS = Pattern.compile("(?:(\\d{1,12}) times )?0x(\\p{XDigit}{16});");

    /** Returns the output of a command that has succeeded. */
    String run(String... command) throws IOException {
        return Programs.run(program, arguments(command));
    }

    private String[] arguments(String... command) {
        return Stream.concat(Stream.of("--force", minor, "v08", device, "flex-external"), Stream.of(command))
                .toArray(String[]::new);
    }

    /**
     * Writes a seed to a zeroed device. If it does not read back, the metadata is made blank, so that DRBD copies the
     * whole replica: with a missing mark, it would call a replica up to date that lacks that block.
     *
     * @param scratch a file for temporary use
     */
    void write(DrbdSeed seed, Path scratch) throws IOException {
        try {
            var _ = run("restore-md", Files.writeString(scratch, seed.dump()).toString());
            mark(seed.ranges());
            Programs.runInto(scratch, program, arguments("dump-md"));
            if (!describes(scratch, seed)) {
                LOG.warn("replica: {} has not kept the list of blocks to copy, so the first sync copies all", device);
                var _ = run("create-md");
            }
        } finally {
            Files.deleteIfExists(scratch);
        }
    }

    /** {@code restore-md} silently drops the bitmap after 32 MiB, which stand for the first TiB. */
    private void mark(List<DataRange> ranges) throws IOException {
        byte[] ones = new byte[64 << 10];
        Arrays.fill(ones, (byte) -1);
        try (RandomAccessFile file = new RandomAccessFile(device, "rw")) {
            for (DataRange range : ranges) {
                file.seek(BITMAP_OFFSET + bitmapBytes(range.start()));
                for (long left = bitmapBytes(range.bytes()); left > 0; left -= ones.length) {
                    file.write(ones, 0, (int) Math.min(left, ones.length));
                }
            }
            file.getFD().sync();
        }
    }

    private static long bitmapBytes(long dataBytes) {
        return dataBytes / DataRange.UNIT_BYTES * Long.BYTES;
    }

    /** Returns whether the output of {@code dump-md} has the seed's size, and marks exactly its ranges. */
    private static boolean describes(Path dump, DrbdSeed seed) throws IOException {
        List<DataRange> marked = new ArrayList<>();
        boolean sized = false;
        boolean inBitmap = false;
        long offset = 0;
        try (BufferedReader lines = Files.newBufferedReader(dump, StandardCharsets.ISO_8859_1)) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                sized |= line.equals("la-size-sect " + seed.sizeBytes() / 512 + ";");
                inBitmap |= line.startsWith("bm {");
                for (Matcher words = WORDS.matcher(line); inBitmap && words.find(); ) {
                    long bytes = (words.group(1) == null ? 1 : Long.parseLong(words.group(1))) * DataRange.UNIT_BYTES;
                    if (Long.parseUnsignedLong(words.group(2), 16) == -1) {
                        DataRange.append(marked, offset, offset + bytes);
                    }
                    offset += bytes;
                }
            }
        }
        return sized && marked.equals(seed.ranges());
    }
}
