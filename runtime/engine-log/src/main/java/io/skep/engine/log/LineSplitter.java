package io.skep.engine.log;

import com.google.protobuf.ByteString;
import io.skep.common.container.OutputStreamKind;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;

/**
 * Splits the bytes of one stream into lines. A line longer than {@value #LINE_BYTES_MAX} bytes is split into fragments,
 * of which only the last ends in a newline; a UTF-8 character is never split. Not thread-safe.
 */
public final class LineSplitter {
    static final int LINE_BYTES_MAX = 16 << 10;

    private final OutputStreamKind stream;
    private final InstantSource clock;
    private final byte[] begun = new byte[LINE_BYTES_MAX];
    private int begunLength;

    public LineSplitter(OutputStreamKind stream, InstantSource clock) {
        this.stream = stream;
        this.clock = clock;
    }

    /** Returns the lines that these bytes complete. */
    public List<LogLine> split(byte[] bytes, int length) {
        Instant now = clock.instant();
        List<LogLine> lines = new ArrayList<>();
        int at = 0;
        while (at < length) {
            int end = at;
            int limit = Math.min(length, at + LINE_BYTES_MAX - begunLength);
            while (end < limit && bytes[end] != '\n') {
                end++;
            }
            boolean whole = end < limit;
            int until = whole ? end + 1 : end;
            if (whole) {
                lines.add(new LogLine(stream, now, joined(bytes, at, until)));
                begunLength = 0;
            } else if (until - at + begunLength == LINE_BYTES_MAX) {
                ByteString piece = joined(bytes, at, until);
                int characters = LINE_BYTES_MAX - begunCharacterBytes(piece);
                lines.add(new LogLine(stream, now, piece.substring(0, characters)));
                begunLength = LINE_BYTES_MAX - characters;
                piece.substring(characters).copyTo(begun, 0);
            } else {
                System.arraycopy(bytes, at, begun, begunLength, until - at);
                begunLength += until - at;
            }
            at = until;
        }
        return lines;
    }

    /** Returns the length of an incomplete UTF-8 sequence at the end, or 0. */
    private static int begunCharacterBytes(ByteString piece) {
        for (int back = 1; back <= 3; back++) {
            int unit = piece.byteAt(piece.size() - back) & 0xff;
            if (unit >= 0xc0) {
                int length = unit >= 0xf0 ? 4 : unit >= 0xe0 ? 3 : 2;
                return length > back ? back : 0;
            }
            if (unit < 0x80) {
                return 0;
            }
        }
        return 0;
    }

    /** Flushes an unterminated last line. */
    public List<LogLine> end() {
        if (begunLength == 0) {
            return List.of();
        }
        LogLine line = new LogLine(stream, clock.instant(), ByteString.copyFrom(begun, 0, begunLength));
        begunLength = 0;
        return List.of(line);
    }

    private ByteString joined(byte[] bytes, int from, int to) {
        ByteString rest = ByteString.copyFrom(bytes, from, to - from);
        return begunLength == 0
                ? rest
                : ByteString.copyFrom(begun, 0, begunLength).concat(rest);
    }
}
