package io.skep.engine.replica;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/**
 * The first metadata of a sparse replica. DRBD would copy the whole device to a blank one. This one is inconsistent
 * too, but claims the generation at which the primary's bitmap begins, and has the primary's data marked in its own.
 * DRBD copies what either bitmap marks.
 *
 * @param runs in words of the bitmap: alternately the length of a hole and of data
 */
public record DrbdSeed(long generation, long sizeBytes, List<Integer> runs) {
    public DrbdSeed {
        runs = List.copyOf(runs);
    }

    /** Returns the seed of a volume's first replica. */
    public static DrbdSeed empty(long sizeBytes) {
        return new DrbdSeed(randomId(), Math.ceilDiv(sizeBytes, 1 << 20) << 20, List.of());
    }

    private static long randomId() {
        // Small values have special meanings.
        return ThreadLocalRandom.current().nextLong(1L << 32, Long.MAX_VALUE);
    }

    static DrbdSeed of(long generation, long sizeBytes, List<DataRange> ranges) {
        List<Integer> runs = new ArrayList<>();
        long end = 0;
        for (DataRange range : ranges) {
            if (range.start() < sizeBytes) {
                runs.add(Math.toIntExact((range.start() - end) / DataRange.UNIT_BYTES));
                end = Math.min(range.end(), sizeBytes);
                runs.add(Math.toIntExact((end - range.start()) / DataRange.UNIT_BYTES));
            }
        }
        return new DrbdSeed(generation, sizeBytes, runs);
    }

    /** Returns the parts with data, of which no two touch. */
    List<DataRange> ranges() {
        List<DataRange> ranges = new ArrayList<>();
        long offset = 0;
        for (int i = 0; i < runs.size(); i++) {
            long end = offset + Integer.toUnsignedLong(runs.get(i)) * DataRange.UNIT_BYTES;
            if (i % 2 == 1) {
                DataRange.append(ranges, offset, end);
            }
            offset = end;
        }
        return ranges;
    }

    /** Throws unless the runs fit into a valid size. */
    void validate() throws IOException {
        if (wordsAfterRuns() < 0 || sizeBytes <= 0 || sizeBytes % (1 << 20) != 0) {
            throw new IOException("the primary's list of blocks does not fit the size of its replica");
        }
    }

    private long wordsAfterRuns() {
        return sizeBytes / DataRange.UNIT_BYTES
                - runs.stream().mapToLong(Integer::toUnsignedLong).sum();
    }

    /** Returns the input of {@code drbdmeta restore-md}. The only flag says that the activity log is empty. */
    String dump() throws IOException {
        validate();
        StringBuilder bitmap = new StringBuilder();
        for (int i = 0; i < runs.size(); i++) {
            bitmap.append(words(Integer.toUnsignedLong(runs.get(i)), i % 2 == 0 ? 0 : -1));
        }
        // The lowest bit of a generation marks a primary.
        return """
                version "v08";
                uuid { 0x%016X; 0x0000000000000000; 0x0000000000000000; 0x0000000000000000; flags 0x00000080; }
                la-size-sect %s;
                bm-byte-per-bit 4096;
                device-uuid 0x%016X;
                la-peer-max-bio-size 1048576;
                al-stripes 1;
                al-stripe-size-4k 8;
                bm {
                %s}
                """.formatted(generation & ~1L, sizeBytes / 512, randomId(), bitmap + words(wordsAfterRuns(), 0));
    }

    private static String words(long count, long value) {
        return count == 0 ? "" : "%s times 0x%016X;\n".formatted(count, value);
    }
}
