package io.skep.control.model;

import io.skep.common.label.SkepLabel;
import io.skep.wire.Node;
import org.jspecify.annotations.Nullable;

/** Distinguishes Skep nodes from Docker Engines. Only Skep nodes can become managers and serve calls from managers. */
public final class NodeCapabilities {

    private NodeCapabilities() {}

    public static boolean isWindows(@Nullable Node node) {
        return node != null && node.getDescription().getPlatform().getOs().equals("windows");
    }

    public static boolean isSkep(@Nullable Node node) {
        return node != null && node.getDescription().getEngine().containsLabels(SkepLabel.VERSION.key());
    }

    /** Returns whether a node runs the HTTPS proxy while that is on. */
    public static boolean runsProxy(Node node) {
        return isSkep(node) && Nodes.withoutExecutor(node).isEmpty();
    }
}
