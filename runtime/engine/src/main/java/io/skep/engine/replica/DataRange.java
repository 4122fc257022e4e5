package io.skep.engine.replica;

import io.skep.linux.OpenFile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A part of a sparse file that may have data. Its offsets are multiples of {@link #UNIT_BYTES}. */
record DataRange(long start, long end) {
    /** What one word of DRBD's bitmap stands for. */
    static final long UNIT_BYTES = 64 * 4096;

    long bytes() {
        return end - start;
    }

    /** Adds a range to an ordered list, or extends the last one if they touch. */
    static void append(List<DataRange> ranges, long start, long end) {
        if (start < end) {
            boolean touches = !ranges.isEmpty() && ranges.getLast().end == start;
            ranges.add(new DataRange(touches ? ranges.removeLast().start : start, end));
        }
    }

    /** Returns the next data from an offset, including holes of up to a length, or null if there is none. */
    static @Nullable DataRange next(OpenFile file, long offset, long holeBytesMax, long bytesMax) throws IOException {
        long data = file.nextData(offset);
        if (data < 0) {
            return null;
        }
        long start = data / UNIT_BYTES * UNIT_BYTES;
        long end;
        do {
            // The data may have been discarded meanwhile.
            end = Math.ceilDiv(Math.max(data + 1, file.nextHole(data)), UNIT_BYTES) * UNIT_BYTES;
            data = file.nextData(end);
        } while (data >= 0 && data - end < holeBytesMax + UNIT_BYTES && end - start < bytesMax);
        return new DataRange(start, start + Math.min(end - start, bytesMax));
    }

    /** Covers all data of a file with a limited number of ranges, by including the shortest holes. */
    static List<DataRange> cover(OpenFile file, int countMax) throws IOException {
        List<DataRange> ranges = new ArrayList<>();
        long holeBytes = 0;
        for (DataRange range = next(file, 0, 0, Long.MAX_VALUE);
                range != null;
                range = next(file, range.end, holeBytes, Long.MAX_VALUE)) {
            ranges.add(range);
            while (ranges.size() > countMax) {
                holeBytes = Math.max(UNIT_BYTES, holeBytes * 2);
                ranges = merged(ranges, holeBytes);
            }
        }
        return ranges;
    }

    private static List<DataRange> merged(List<DataRange> ranges, long holeBytesMax) {
        List<DataRange> merged = new ArrayList<>();
        for (DataRange range : ranges) {
            boolean joins = !merged.isEmpty() && range.start - merged.getLast().end <= holeBytesMax;
            merged.add(joins ? new DataRange(merged.removeLast().start, range.end) : range);
        }
        return merged;
    }
}
