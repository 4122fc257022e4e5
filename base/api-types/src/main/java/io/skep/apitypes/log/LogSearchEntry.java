package io.skep.apitypes.log;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One line of a log search: the sources, a log line, a warning, or the end of the stored lines.
 *
 * @param sources in the first line: the names of the sources
 * @param time when a log line was written, in RFC 3339 with a fixed width
 * @param source the name of its source
 * @param service its service
 * @param taskId its task
 * @param node its node, if the caller may see that
 * @param stream {@code stdout} or {@code stderr}
 * @param text the log line, which ends in a newline unless it continues
 * @param warning what is missing
 * @param caughtUp follows the stored lines
 * @param incomplete with {@code CaughtUp}: whether the lines of a node are missing
 */
public record LogSearchEntry(
        @Nullable List<String> sources,
        @OmitEmpty String time,
        @OmitEmpty String source,
        @OmitEmpty String service,
        @OmitEmpty String taskId,
        @OmitEmpty String node,
        @OmitEmpty String stream,
        @Nullable String text,
        @OmitEmpty String warning,
        @OmitEmpty boolean caughtUp,
        @OmitEmpty boolean incomplete) {
    public static final LogSearchEntry CAUGHT_UP =
            new LogSearchEntry(null, "", "", "", "", "", "", null, "", true, false);
    public static final LogSearchEntry INCOMPLETE =
            new LogSearchEntry(null, "", "", "", "", "", "", null, "", true, true);

    public static LogSearchEntry ofSources(List<String> names) {
        return new LogSearchEntry(names, "", "", "", "", "", "", null, "", false, false);
    }

    public static LogSearchEntry ofWarning(String warning) {
        return new LogSearchEntry(null, "", "", "", "", "", "", null, warning, false, false);
    }
}
