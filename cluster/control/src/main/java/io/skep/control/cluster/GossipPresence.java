package io.skep.control.cluster;

import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Decides from periodic samples of the leader's gossip members which ready nodes are missing from gossip.
 *
 * <p>A node behind NAT joins again and again, and is dropped each time. So each sample raises or lowers a node's score,
 * and the verdict changes only at the ends of the scale. Not thread-safe.
 */
public final class GossipPresence {
    /** With a sample every 5 s, longer than a node takes to join after a restart. */
    static final int SCORE_MAX = 8;

    private Map<String, Integer> scores = Map.of();

    /**
     * Takes a sample.
     *
     * @param members the advertised addresses of the other members
     * @return by node ID, whether it is missing, for the nodes whose status says otherwise
     */
    public Map<String, Boolean> sample(ClusterState state, String selfId, Set<String> members) {
        Set<String> unknown = new HashSet<>(members);
        for (Node node : state.nodes().values()) {
            addresses(node).forEach(unknown::remove);
        }
        long unmatched = state.nodes().values().stream()
                .filter(node -> !node.getId().equals(selfId) && shouldGossip(node))
                .filter(node -> addresses(node).noneMatch(members::contains))
                .count();
        Map<String, Integer> next = new HashMap<>();
        Map<String, Boolean> changes = new TreeMap<>();
        for (Node node : state.nodes().values()) {
            boolean marked = node.getStatus().getMissingFromGossip();
            // A node may advertise an address that the managers do not know, such as that of a port forwarding.
            boolean present = addresses(node).anyMatch(members::contains)
                    || unknown.size() >= unmatched
                    || (node.getDescription().getHostAddressesCount() == 0 && !unknown.isEmpty());
            int score = node.getId().equals(selfId) || !shouldGossip(node)
                    ? 0
                    : Math.clamp(
                            scores.getOrDefault(node.getId(), marked ? SCORE_MAX : 0) + (present ? -1L : 1L),
                            0,
                            SCORE_MAX);
            next.put(node.getId(), score);
            if (score == (marked ? 0 : SCORE_MAX)) {
                changes.put(node.getId(), !marked);
            }
        }
        scores = next;
        return changes;
    }

    /** Discards the samples when this manager is not the leader. */
    public void reset() {
        scores = Map.of();
    }

    private static boolean shouldGossip(Node node) {
        return Nodes.isReady(node) && Nodes.withoutExecutor(node).isEmpty() && Nodes.blockingCondition(node) == null;
    }

    private static Stream<String> addresses(Node node) {
        return Stream.concat(
                Stream.of(node.getStatus().getAddr()), node.getDescription().getHostAddressesList().stream());
    }
}
