package io.skep.engine.log;

import io.skep.common.EngineException;
import io.skep.engine.record.LogConfig;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Encodes log lines for a log server. */
@FunctionalInterface
interface LogEncoder {
    /** Returns a line as one message, or null when it is not worth one. */
    byte @Nullable [] encode(LogLine line);

    /**
     * Reads an option that is true or false.
     *
     * @throws EngineException INVALID when it is neither
     */
    static boolean booleanOption(LogConfig log, String option) {
        String text = log.getConfigOrDefault(option, "false");
        return switch (text.toLowerCase(Locale.ROOT)) {
            case "1", "t", "true" -> true;
            case "0", "f", "false" -> false;
            default -> throw EngineException.invalid("invalid value for option " + option + ": " + text);
        };
    }

    /** Returns the bytes of a line without its end. */
    static byte[] text(LogLine line) {
        int length = line.text().size();
        boolean whole = length > 0 && line.text().byteAt(length - 1) == '\n';
        return line.text().substring(0, whole ? length - 1 : length).toByteArray();
    }
}
