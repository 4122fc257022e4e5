package io.skep.control.model;

import io.skep.common.NodeCondition;
import io.skep.common.label.SkepLabel;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeDescription;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import org.jspecify.annotations.Nullable;

/** Node queries shared by commands and control loops. */
public final class Nodes {

    private Nodes() {}

    /** Returns why a node cannot run containers, or the empty string. */
    public static String withoutExecutor(Node node) {
        return node.getDescription().getEngine().getLabelsOrDefault(SkepLabel.WITHOUT_EXECUTOR.key(), "");
    }

    /** Returns whether a node has a session. One that is neither ready nor down has yet to find a new leader. */
    public static boolean isReady(@Nullable Node node) {
        return node != null && node.getStatus().getState() == NodeStatus.State.READY;
    }

    public static boolean isReady(ClusterState state, String nodeId) {
        return isReady(state.nodes().get(nodeId));
    }

    /** Returns whether the leader has given up waiting for a node. Its tasks may still run. */
    public static boolean isDown(Node node) {
        return node.getStatus().getState() == NodeStatus.State.DOWN;
    }

    /** Returns whether a node is down or has been removed. */
    public static boolean isLost(@Nullable Node node) {
        return node == null || isDown(node);
    }

    public static boolean isLost(ClusterState state, String nodeId) {
        return isLost(state.nodes().get(nodeId));
    }

    public static boolean isDrained(@Nullable Node node) {
        return node != null && node.getSpec().getAvailability() == NodeSpec.Availability.DRAIN;
    }

    /** Returns whether a node is ready and takes new tasks. */
    public static boolean isAvailable(@Nullable Node node) {
        return node != null
                && isReady(node)
                && node.getSpec().getAvailability() == NodeSpec.Availability.ACTIVE
                && blockingCondition(node) == null;
    }

    /** Returns a reported condition that prevents the node from starting tasks, or null. */
    public static @Nullable NodeConditionReport blockingCondition(Node node) {
        for (NodeConditionReport condition : node.getDescription().getConditionsList()) {
            if (NodeCondition.isBlocking(condition.getType())) {
                return condition;
            }
        }
        return null;
    }

    /** Returns whether the change may alter which tasks the node can or must have; most changes of nodes do not. */
    public static boolean affectsPlacement(Event<Node> event) {
        Node before = event.before();
        Node after = event.after();
        return before == null
                || after == null
                || before.getRole() != after.getRole()
                || before.getStatus().getState() != after.getStatus().getState()
                || !before.getStatus().getAddr().equals(after.getStatus().getAddr())
                || before.getStatus().getMissingFromGossip()
                        != after.getStatus().getMissingFromGossip()
                || !before.getSpec().equals(after.getSpec())
                || !withoutProjects(before).equals(withoutProjects(after));
    }

    private static NodeDescription withoutProjects(Node node) {
        return node.getDescription().hasProjects()
                ? node.getDescription().toBuilder().clearProjects().build()
                : node.getDescription();
    }

    /** Returns whether two versions of a node differ, but only in its background checks and their results. */
    public static boolean differInChecksOnly(Node before, Node after) {
        return (!before.getDescription().equals(after.getDescription())
                        || !before.getStandbyDutiesList().equals(after.getStandbyDutiesList()))
                && withoutChecks(before).equals(withoutChecks(after));
    }

    private static Node withoutChecks(Node node) {
        Node.Builder rest = node.toBuilder().clearMeta().clearStandbyDuties().clearProjectNames();
        rest.getDescriptionBuilder()
                .clearProjects()
                .clearHeldImages()
                .clearReplication()
                .clearStandbyChecks()
                .clearLoginUses();
        return rest.build();
    }

    public static String name(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);
        return node == null ? nodeId : DisplayFormat.name(node);
    }
}
