package io.skep.engine.log;

import io.skep.common.EngineException;
import io.skep.engine.record.LogConfig;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Encodes log lines for a log server. */
@FunctionalInterface
interface LogEncoder {
    /** Encodes a line as one message, or returns null to skip it. */
    byte @Nullable [] encode(LogLine line);

    /**
     * Parses a boolean option.
     *
     * @throws EngineException INVALID if the value is malformed
     */
    static boolean booleanOption(LogConfig log, String option) {
        String text = log.getConfigOrDefault(option, "false");
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "1", "t", "true" -> true;
            case "0", "f", "false" -> false;
            default -> throw EngineException.invalid("invalid value for option " + option + ": " + text);
        };
    }

    /** Returns the bytes of a line without the trailing newline. */
    static byte[] text(LogLine line) {
        int length = line.text().size();
        boolean whole = length > 0 && line.text().byteAt(length - 1) == '\n';
        return line.text().substring(0, whole ? length - 1 : length).toByteArray();
    }
}
