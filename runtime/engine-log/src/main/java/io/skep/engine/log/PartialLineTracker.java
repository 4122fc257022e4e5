package io.skep.engine.log;

import io.skep.common.container.OutputStreamKind;
import java.util.EnumMap;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Numbers the fragments of overlong lines, for log servers that reassemble them. Not thread-safe. */
final class PartialLineTracker {
    /**
     * A fragment of a line.
     *
     * @param id shared by all fragments of the line
     * @param ordinal counts from 1
     */
    record Fragment(String id, int ordinal, boolean last) {}

    private final Map<OutputStreamKind, Fragment> begun = new EnumMap<>(OutputStreamKind.class);

    /** Returns the fragment metadata of a stream's next line, or null if the line is not fragmented. */
    @Nullable
    Fragment next(LogLine line) {
        OutputStreamKind stream = line.stream();
        // The splitter cuts up to three bytes early, to keep a character whole. A shorter fragment ended with EOF.
        int length = line.text().size();
        boolean last = length < LineSplitter.LINE_BYTES_MAX - 3 || line.text().byteAt(length - 1) == '\n';
        Fragment before = begun.remove(stream);
        if (before == null && last) {
            return null;
        }
        Fragment now = before == null
                ? new Fragment(UUID.randomUUID().toString().replace("-", ""), 1, false)
                : new Fragment(before.id(), before.ordinal() + 1, last);
        if (!last) {
            begun.put(stream, now);
        }
        return now;
    }
}
