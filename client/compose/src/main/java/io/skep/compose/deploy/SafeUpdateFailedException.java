package io.skep.compose.deploy;

import io.skep.apitypes.stack.StackDeployment;
import io.skep.apitypes.stack.StackDeployment.Phase;
import java.io.IOException;
import java.util.List;

/** Signals that the cluster accepted a safe update, which then did not succeed. */
public final class SafeUpdateFailedException extends IOException {
    private static final long serialVersionUID = 1;

    private final transient StackDeployment update;
    private final transient List<String> log;

    SafeUpdateFailedException(StackDeployment update, List<String> log) {
        super("stack " + update.stack() + ": " + update.status()
                + (update.details().isEmpty() ? "" : ": " + String.join("; ", update.details())));
        this.update = update;
        this.log = List.copyOf(log);
    }

    /** Returns whether it failed before the new version ran, and the previous one is as healthy as before. */
    public boolean isAborted() {
        return update.isIn(Phase.ABORTED)
                && !update.error().isEmpty()
                && update.restartError().isEmpty();
    }

    public String failedService() {
        return update.failedService();
    }

    /** Returns the start and the end of the log of the task that failed, if any. */
    public List<String> log() {
        return log;
    }

    /** Returns the message with the last log line. */
    public String withCauses() {
        return getMessage() + (log.isEmpty() ? "" : "; last log line: " + log.getLast());
    }
}
