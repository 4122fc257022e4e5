package io.skep.engine.log;

import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Decodes the bytes of a json-file log into lines, and skips corrupt entries. Not thread-safe. */
final class EntryBuffer {
    /** Small, because a search has one buffer per task. */
    private static final int INITIAL_BYTES = 16 << 10;

    /** Far more than the JSON of the longest line. */
    private static final int ENTRY_BYTES_MAX = 8 * LineSplitter.LINE_BYTES_MAX;

    private byte[] buffer = new byte[INITIAL_BYTES];
    private int length;

    /** Reads once, and returns the number of bytes, or -1 at the end of the stream. */
    int fill(InputStream in, long bytesMax) throws IOException {
        int count = in.read(buffer, length, (int) Math.min(buffer.length - length, bytesMax));
        length += Math.max(0, count);
        return count;
    }

    /** Removes the complete entries, and returns their lines. */
    List<LogLine> decode() {
        List<LogLine> lines = new ArrayList<>();
        byte[] bytes = buffer;
        int end = length;
        int start = 0;
        for (int i = 0; i < end; i++) {
            if (bytes[i] == '\n') {
                LogLine line = JsonLogEntry.decode(bytes, start, i);
                if (line != null) {
                    lines.add(line);
                }
                start = i + 1;
            }
        }
        length = end - start;
        System.arraycopy(bytes, start, bytes, 0, length);
        if (length == ENTRY_BYTES_MAX) {
            // Too long for a valid entry. The rest of the line is invalid too.
            clear();
        } else if (length == bytes.length) {
            buffer = Arrays.copyOf(bytes, ENTRY_BYTES_MAX);
        }
        return lines;
    }

    void clear() {
        length = 0;
    }
}
