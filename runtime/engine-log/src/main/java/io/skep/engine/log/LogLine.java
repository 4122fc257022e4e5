package io.skep.engine.log;

import com.google.protobuf.ByteString;
import io.skep.common.container.OutputStreamKind;
import java.time.Instant;
import java.util.Map;

/**
 * One line of container output, or a fragment of an overlong line.
 *
 * @param stream the stream it was written to
 * @param time when the engine read it
 * @param text including the newline; without one it is a fragment that the stream's next line continues
 * @param attributes container metadata selected by the log options
 */
public record LogLine(OutputStreamKind stream, Instant time, ByteString text, Map<String, String> attributes) {
    LogLine(OutputStreamKind stream, Instant time, ByteString text) {
        this(stream, time, text, Map.of());
    }
}
