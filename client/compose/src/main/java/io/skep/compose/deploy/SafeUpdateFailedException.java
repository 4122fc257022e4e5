package io.skep.compose.deploy;

import io.skep.common.JsonView;
import java.io.IOException;
import java.util.List;

/** Signals that the cluster accepted a safe update, which then did not succeed. */
public final class SafeUpdateFailedException extends IOException {
    private static final long serialVersionUID = 1;

    private final transient JsonView update;
    private final transient List<String> log;

    SafeUpdateFailedException(JsonView update, List<String> log) {
        super("stack " + update.text("Stack") + ": " + update.text("Status")
                + (update.list("Details").isEmpty() ? "" : ": " + String.join("; ", update.strings("Details"))));
        this.update = update;
        this.log = List.copyOf(log);
    }

    /** Returns whether it failed before the new version ran, and the previous one is as healthy as before. */
    public boolean isAborted() {
        return update.text("Phase").equals("aborted")
                && !update.text("Error").isEmpty()
                && update.text("RestartError").isEmpty();
    }

    public String failedService() {
        return update.text("FailedService");
    }

    /** Returns the last lines of the task that failed, if any. */
    public List<String> log() {
        return log;
    }

    /** Returns the message with the last log line. */
    public String withCauses() {
        return getMessage() + (log.isEmpty() ? "" : "; last log line: " + log.getLast());
    }
}
