package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The last attempt to start an app from its backup in scratch space.
 *
 * @param result how it ended
 * @param reason why it did not pass
 * @param time when it ended
 * @param lastPassed when the app last started from a backup; absent if it never has
 * @param log the last lines of a container that failed; only in the response to a drill
 */
public record DrillReport(
        Result result,
        @OmitEmpty String reason,
        Instant time,
        @Nullable Instant lastPassed,
        @OmitEmpty List<String> log) {
    /**
     * The app to try.
     *
     * @param app a stack, a project, or {@code NODE/PROJECT}
     */
    public record Request(String app) {}

    /** The end of a drill. */
    public enum Result {
        /** The app started, passed its health checks and opened its ports. */
        PASSED,
        /** The backup is damaged or incomplete, or the app did not start on it. */
        FAILED,
        /** The node lacked disk space, or could not be reached. */
        SKIPPED,
        /** The app needs something that a drill does not give it, such as a device or another app. */
        IMPOSSIBLE,
        /** A value of a newer release. */
        UNKNOWN
    }
}
