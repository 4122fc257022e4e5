package io.skep.cli.command;

import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;

/** Follows an operation of the cluster through daemon restarts and elections. */
public final class Polling {
    private static final Duration OUTAGE_MAX = Duration.ofSeconds(30);
    private static final Duration PERIOD = Duration.ofMillis(500);

    private Polling() {}

    /**
     * Requests a document, and retries while the daemon fails to respond.
     *
     * @param operation such as "the move", for the error
     */
    public static Map<?, ?> get(CommandContext terminal, DaemonClient daemon, String path, String operation)
            throws IOException, InterruptedException {
        Instant deadline = terminal.clock().instant().plus(OUTAGE_MAX);
        while (true) {
            try {
                return daemon.get(path);
            } catch (DaemonClient.RequestException e) {
                if (terminal.clock().instant().isAfter(deadline)) {
                    throw new DaemonClient.RequestException(
                            "failed to follow " + operation + ", which continues: " + e.getMessage());
                }
                Thread.sleep(Duration.ofSeconds(1));
            }
        }
    }

    /** As {@link #get}, after a pause. */
    public static Map<?, ?> next(CommandContext terminal, DaemonClient daemon, String path, String operation)
            throws IOException, InterruptedException {
        Thread.sleep(PERIOD);
        return get(terminal, daemon, path, operation);
    }
}
