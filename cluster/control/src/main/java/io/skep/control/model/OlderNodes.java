package io.skep.control.model;

import io.skep.common.SupportedReleases;
import io.skep.control.model.CommandException.Code;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;

/** Refuses the nodes of unsupported releases where they connect, so that no other code has to ask for a version. */
public final class OlderNodes {
    private OlderNodes() {}

    /** Returns whether a node last described itself as such a release. Docker Engines have no level. */
    public static boolean isOlder(Node node) {
        return NodeCapabilities.isSkep(node)
                && node.getDescription().getFeatureLevel() < SupportedReleases.OLDEST_LEVEL;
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
