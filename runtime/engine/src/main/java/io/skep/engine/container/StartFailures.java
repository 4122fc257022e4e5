package io.skep.engine.container;

import io.skep.common.EngineException;
import java.util.List;
import java.util.Locale;

/** Maps the error of a process that failed to start to the exit code and the API error that Docker reports. */
final class StartFailures {
    private static final int NOT_FOUND_CODE = 127;
    private static final int NOT_EXECUTABLE_CODE = 126;
    private static final int START_FAILED_CODE = 128;

    /** crun reports EPERM for a command that is a directory or not executable, with a text that varies by version. */
    private static final List<String> CRUN_NOT_EXECUTABLE =
            List.of("open executable", "is not executable", "is not a regular file");

    private StartFailures() {}

    static EngineException toEngineException(Exception e) {
        if (!(e instanceof EngineException failure)) {
            return EngineException.internal("failed to start container: " + e.getMessage(), e);
        }
        return exitCode(failure.text()) == START_FAILED_CODE
                ? failure
                : new EngineException(EngineException.Kind.INVALID, inRuncTerms(failure.text()), failure);
    }

    /** The docker CLI chooses its own exit code by searching the error for runc's lower-case phrases. */
    private static String inRuncTerms(String text) {
        String known = text.replace("No such file or directory", "no such file or directory")
                .replace("Permission denied", "permission denied")
                .replace("Is a directory", "is a directory");
        return CRUN_NOT_EXECUTABLE.stream().anyMatch(text::contains)
                ? known.replace("Operation not permitted", "permission denied")
                : known;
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
                        || CRUN_NOT_EXECUTABLE.stream().anyMatch(lower::contains)
                ? NOT_EXECUTABLE_CODE
                : START_FAILED_CODE;
    }

    /** Returns whether runc or crun failed because the command does not exist. */
    static boolean isCommandNotFound(String failure) {
        String lower = failure.toLowerCase(Locale.ROOT);
        return lower.contains("not found in $path") || lower.contains("no such file or directory");
    }
}
