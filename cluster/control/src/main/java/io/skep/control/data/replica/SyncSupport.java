package io.skep.control.data.replica;

import io.skep.common.text.ControlCharacters;
import io.skep.wire.Node;
import io.skep.wire.ReplicationSupport;
import org.jspecify.annotations.Nullable;

/** Tells from a node's own report how well it suits synchronous replication. */
public final class SyncSupport {
    private static final int LINK_MEGABITS_MIN = 1000;

    private SyncSupport() {}

    /** Returns whether the node has tried DRBD. */
    public static boolean isTried(Node node) {
        return node.getDescription().hasReplication();
    }

    /** Returns why DRBD does not work on a node, with the fix. Returns null if it works, or has not been tried. */
    public static @Nullable String problem(Node node) {
        String problem = node.getDescription().getReplication().getDrbdProblem();
        return problem.isEmpty() ? null : ControlCharacters.escape(problem);
    }

    /** Returns why a replica on a node would slow each write down, or null. */
    public static @Nullable String drawback(Node node) {
        ReplicationSupport support = node.getDescription().getReplication();
        if (support.getSdCard()) {
            return "its data is on an SD card";
        } else if (support.getWireless()) {
            return "it is connected by Wi-Fi";
        }
        int megabits = support.getLinkMegabits();
        return megabits > 0 && megabits < LINK_MEGABITS_MIN ? "its link has only " + megabits + " Mbit/s" : null;
    }
}
