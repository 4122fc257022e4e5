package io.skep.common.label;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The value of {@link SkepLabel#CLUSTER_SHUTDOWN}, through which the client and the leader shut a cluster down.
 *
 * @param renewal changes to show that the client is still at work
 * @param bootIds the nodes that are expected back, each with its host's boot ID before the shutdown, or an empty string
 */
public record ShutdownRecord(Phase phase, long renewal, Map<String, String> bootIds) {
    /**
     * The steps in their order. Each has a time limit, so that neither a lost client nor a lost host blocks the
     * cluster.
     */
    public enum Phase {
        /** The client has asked the leader to stop the tasks. */
        STOPPING(1),
        /** The leader has done so. */
        STOPPED(1),
        /** The client is powering the hosts off. */
        OFF(5),
        /** Tasks start again, and the leader waits for the nodes. */
        STARTING(10);

        private final Duration limit;

        Phase(int minutes) {
            limit = Duration.ofMinutes(minutes);
        }

        public Duration limit() {
            return limit;
        }
    }

    /** Returns null if the labels of a swarm have no valid record. */
    public static @Nullable ShutdownRecord in(Map<String, String> labels) {
        List<String> words = List.of(
                labels.getOrDefault(SkepLabel.CLUSTER_SHUTDOWN.key(), "").split(" ", -1));
        if (words.size() < 2) {
            return null;
        }
        Map<String, String> bootIds = new TreeMap<>();
        for (String word : words.subList(2, words.size())) {
            String[] parts = word.split("=", 2);
            bootIds.put(parts[0], parts.length == 2 ? parts[1] : "");
        }
        try {
            return new ShutdownRecord(
                    Phase.valueOf(words.getFirst().toUpperCase(Locale.ROOT)), Long.parseLong(words.get(1)), bootIds);
        } catch (IllegalArgumentException _) {
            return null;
        }
    }

    public String text() {
        return phase.name().toLowerCase(Locale.ROOT) + " " + renewal
                + bootIds.entrySet().stream()
                        .map(node -> " " + node.getKey() + "=" + node.getValue())
                        .sorted()
                        .collect(Collectors.joining());
    }

    public ShutdownRecord with(Phase next) {
        return new ShutdownRecord(next, renewal, bootIds);
    }

    /** Returns whether a node with this boot ID is known to have booted since the shutdown began. */
    public boolean predates(String nodeId, String bootId) {
        String before = bootIds.getOrDefault(nodeId, "");
        return !before.isEmpty() && !before.equals(bootId);
    }
}
