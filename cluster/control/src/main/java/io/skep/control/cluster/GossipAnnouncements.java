package io.skep.control.cluster;

import io.skep.common.network.Subnet;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.UnannouncedTasks;
import java.net.InetAddress;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiPredicate;

/**
 * Decides from periodic samples of the leader's gossip which running tasks are not announced there. It judges only the
 * nodes that do not observe their own tasks: Docker Engines. It lists at most {@value #PER_NODE_MAX} tasks of a node.
 *
 * <p>Not thread-safe.
 */
public final class GossipAnnouncements {
    /** Longer than a Docker Engine takes to synchronize, and than {@link GossipPresence} to miss a whole node. */
    static final int SAMPLES_MIN = GossipPresence.SCORE_MAX + 1;

    private static final int PER_NODE_MAX = 64;

    /** The number of consecutive samples that have lacked a task. */
    private Map<UnannouncedTasks.Entry, Integer> misses = Map.of();

    /**
     * Takes a sample.
     *
     * @param isUnannounced whether the leader is on the network with that ID, and knows nobody with that address
     * @return by node ID, the lists that differ from the node's status
     */
    public Map<String, UnannouncedTasks> sample(ClusterState state, BiPredicate<String, InetAddress> isUnannounced) {
        Map<UnannouncedTasks.Entry, Integer> next = new HashMap<>();
        Map<String, UnannouncedTasks> changes = new TreeMap<>();
        for (Node node : state.nodes().values()) {
            UnannouncedTasks stored = node.getStatus().getUnannounced();
            UnannouncedTasks.Builder found = UnannouncedTasks.newBuilder();
            for (UnannouncedTasks.Entry entry : missing(state, node, isUnannounced)) {
                int count = stored.getEntriesList().contains(entry) ? SAMPLES_MIN : misses.getOrDefault(entry, 0) + 1;
                next.put(entry, count);
                if (count >= SAMPLES_MIN) {
                    found.addEntries(entry);
                }
            }
            if (!found.build().equals(stored)) {
                changes.put(node.getId(), found.build());
            }
        }
        misses = next;
        return changes;
    }

    /** Discards the samples when this manager is not the leader. */
    public void reset() {
        misses = Map.of();
    }

    private static List<UnannouncedTasks.Entry> missing(
            ClusterState state, Node node, BiPredicate<String, InetAddress> isUnannounced) {
        if (!Nodes.isReady(node) || node.getStatus().getMissingFromGossip() || NodeCapabilities.isSkep(node)) {
            return List.of();
        }
        return state.tasksOfNode(node.getId()).stream()
                .filter(task ->
                        TaskStates.isServing(task) && !task.getServiceId().isEmpty())
                .sorted(Comparator.comparing(Task::getId))
                .flatMap(task -> task.getNetworksList().stream()
                        .filter(attachment -> isMissing(attachment, isUnannounced))
                        .limit(1)
                        .map(attachment -> UnannouncedTasks.Entry.newBuilder()
                                .setTaskId(task.getId())
                                .setNetworkId(attachment.getNetwork().getId())
                                .build()))
                .limit(PER_NODE_MAX)
                .toList();
    }

    private static boolean isMissing(NetworkAttachment attachment, BiPredicate<String, InetAddress> isUnannounced) {
        return attachment.getAddressesCount() > 0
                && isUnannounced.test(
                        attachment.getNetwork().getId(),
                        Subnet.parse(attachment.getAddresses(0)).address());
    }
}
