package io.skep.engine.log;

import com.google.protobuf.ByteString;
import io.skep.common.OutputStreamKind;
import java.time.Instant;
import java.util.Map;

/**
 * One line that a container wrote, or a piece of one that is too long.
 *
 * @param stream where the container wrote it
 * @param time when the engine read it
 * @param text with its line end; without one it is a piece, and the next line of the stream goes on
 * @param attributes what the log says of the container with each line, if its user asked for that
 */
public record LogLine(OutputStreamKind stream, Instant time, ByteString text, Map<String, String> attributes) {
    LogLine(OutputStreamKind stream, Instant time, ByteString text) {
        this(stream, time, text, Map.of());
    }
}
