package io.skep.apitypes.log;

import io.skep.apitypes.json.JsonName;
import java.util.List;

/**
 * Selects log lines.
 *
 * @param follow keeps sending new lines
 * @param ignoreCase ignores letter case in {@code grep}
 * @param tail the number of matching lines from the end, for each replica, or {@code all}
 * @param project a stack whose prefix the names may omit
 * @param since the start, as a time or an age
 * @param until the end, as a time or an age
 * @param grep up to 16 texts, of which a line must contain one
 * @param node the ID or name of the only node to ask
 */
public record LogSearchQuery(
        boolean follow,
        @JsonName("ignorecase") boolean ignoreCase,
        String tail,
        String project,
        String since,
        String until,
        List<String> grep,
        String node) {}
