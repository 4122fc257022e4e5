package io.skep.engine.container;

import io.skep.common.EngineException;
import java.util.Locale;

/** Maps the error of a process that failed to start to the exit code and the API error that Docker reports. */
final class StartFailures {
    private static final int NOT_FOUND_CODE = 127;
    private static final int NOT_EXECUTABLE_CODE = 126;
    private static final int START_FAILED_CODE = 128;

    private StartFailures() {}

    static EngineException toEngineException(Exception e) {
        if (!(e instanceof EngineException failure)) {
            return EngineException.internal("failed to start container: " + e.getMessage(), e);
        }
        return exitCode(failure.text()) == START_FAILED_CODE
                ? failure
                : new EngineException(EngineException.Kind.INVALID, failure.text(), failure);
    }

    /** Returns the exit code that a shell uses for this failure. */
    static int exitCode(String text) {
        if (isCommandNotFound(text)) {
            return NOT_FOUND_CODE;
        }
        String lower = text.toLowerCase(Locale.ROOT);
        return lower.contains("permission denied")
                        || lower.contains("is a directory")
                        || lower.contains("not a directory")
                ? NOT_EXECUTABLE_CODE
                : START_FAILED_CODE;
    }

    /** Returns whether runc or crun failed because the command does not exist. */
    static boolean isCommandNotFound(String failure) {
        String lower = failure.toLowerCase(Locale.ROOT);
        return lower.contains("not found in $path") || lower.contains("no such file or directory");
    }
}
