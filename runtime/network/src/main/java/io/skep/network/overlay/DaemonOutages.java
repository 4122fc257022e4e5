package io.skep.network.overlay;

import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;

/**
 * The timeouts for nodes whose daemon is down while their containers may be running. A node keeps its name across
 * restarts, so only those of its latest outage count. Guarded by its owner.
 */
final class DaemonOutages {
    /** How long the host has to reply to a ping. */
    private static final int PING_MILLIS = 2000;

    /** How long a daemon may take to restart and announce its endpoints again. */
    static final int RESTART_MILLIS = 60_000;

    private final BiConsumer<Integer, Runnable> timer;
    private final Map<String, Object> latest = new HashMap<>();

    /** @param timer runs work after a delay in milliseconds */
    DaemonOutages(BiConsumer<Integer, Runnable> timer) {
        this.timer = timer;
    }

    boolean isEmpty() {
        return latest.isEmpty();
    }

    /** Starts both timeouts of a node, and cancels its earlier ones. */
    void begin(String node, Runnable onPingTimeout, Runnable onRestartTimeout) {
        Object outage = new Object();
        latest.put(node, outage);
        timer.accept(PING_MILLIS, () -> {
            if (outage.equals(latest.get(node))) {
                onPingTimeout.run();
            }
        });
        timer.accept(RESTART_MILLIS, () -> {
            if (latest.remove(node, outage)) {
                onRestartTimeout.run();
            }
        });
    }
}
