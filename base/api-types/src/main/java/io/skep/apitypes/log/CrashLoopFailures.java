package io.skep.apitypes.log;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;

/**
 * The ends of a crash loop.
 *
 * @param failures the first and the last one; empty after a recovery
 * @param warnings about nodes whose logs are missing
 */
public record CrashLoopFailures(List<Failure> failures, List<String> warnings) {
    /**
     * A failed task.
     *
     * @param taskId its ID
     * @param name its slot, such as {@code web.1}
     * @param node its node, if the caller may see that
     * @param time when it failed
     * @param reason why it failed
     * @param lines its last ten log lines
     */
    public record Failure(
            String taskId, String name, @OmitEmpty String node, Instant time, String reason, List<String> lines) {}
}
