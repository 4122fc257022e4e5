package io.skep.compose.file;

/**
 * A finding about a Compose file.
 *
 * @param location the file and line
 * @param key the path of the key, such as {@code services.web.pid}; empty if the finding is about the whole file
 */
public record Diagnostic(Severity severity, String location, String key, String message) {
    public enum Severity {
        /** The stack can be deployed. */
        NOTE,
        /** The stack can be deployed, but will lack some data. */
        WARNING,
        /** The stack can be deployed if the key is ignored, which changes its behaviour. */
        UNSUPPORTED,
        ERROR
    }

    public boolean isError() {
        return severity == Severity.UNSUPPORTED || severity == Severity.ERROR;
    }

    @Override
    public String toString() {
        return location + ": " + (isError() ? "error: " : severity == Severity.NOTE ? "note: " : "warning: ")
                + (key.isEmpty() ? "" : key + ": ") + message;
    }
}
