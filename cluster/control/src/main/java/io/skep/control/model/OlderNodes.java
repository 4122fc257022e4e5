package io.skep.control.model;

import io.skep.common.SupportedReleases;
import io.skep.control.model.CommandException.Code;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import java.util.List;

/** Refuses the nodes of unsupported releases where they connect, so that no other code has to ask for a version. */
public final class OlderNodes {
    private OlderNodes() {}

    /** Returns whether a node last described itself as such a release. Docker Engines have no level. */
    public static boolean isOlder(Node node) {
        return NodeCapabilities.isSkep(node)
                && node.getDescription().getFeatureLevel() < SupportedReleases.OLDEST_LEVEL;
    }

    /** Returns whether a node runs the release before this one. */
    public static boolean isPrevious(Node node) {
        return node.getDescription().getFeatureLevel() == SupportedReleases.OLDEST_LEVEL;
    }

    /** Returns the cluster as it is once it stores something that the previous release would misread. */
    public static Cluster withCurrentLevel(ClusterState state, Cluster cluster, String feature) {
        List<String> previous = state.nodes().values().stream()
                .filter(node -> node.getRole() == NodeRole.MANAGER && isPrevious(node))
                .map(DisplayFormat::name)
                .sorted()
                .toList();
        if (cluster.getFeatureLevel() < SupportedReleases.LEVEL && !previous.isEmpty()) {
            throw new CommandException(
                    CommandException.Code.FAILED_PRECONDITION,
                    feature + " needs this version of Skep on all managers; upgrade " + String.join(", ", previous));
        }
        return cluster.toBuilder().setFeatureLevel(SupportedReleases.LEVEL).build();
    }

    public static void requireSupported(Node node) {
        if (isOlder(node)) {
            throw refusal(DisplayFormat.name(node));
        }
    }

    public static CommandException refusal(String node) {
        return new CommandException(Code.FAILED_PRECONDITION, SupportedReleases.refusal("node " + node));
    }
}
