package io.skep.control.data.volume;

import io.skep.common.image.CpuArchitecture;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import org.jspecify.annotations.Nullable;

/**
 * Compares the CPU architectures of the nodes between which data moves. Files need not be portable: the trigram indexes
 * of PostgreSQL, for example, depend on whether {@code char} is signed, and miss rows without any error.
 */
public final class DataArchitecture {
    private DataArchitecture() {}

    /** Returns false if the architecture of either node is unknown. */
    public static boolean differs(ClusterState state, String sourceId, String targetId) {
        String source = of(state, sourceId);
        String target = of(state, targetId);
        return !source.isEmpty() && !target.isEmpty() && !source.equals(target);
    }

    /** Returns the risk of using a node's data on another, or null. */
    public static @Nullable String warning(ClusterState state, String sourceId, String targetId) {
        return differs(state, sourceId, targetId)
                ? "the data was written on " + of(state, sourceId) + ", but node "
                        + Nodes.name(state, targetId) + " is " + of(state, targetId)
                        + "; a database may return wrong results there until you rebuild its indexes or load a dump"
                : null;
    }

    private static String of(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);
        return node == null
                ? ""
                : CpuArchitecture.ofSwarm(node.getDescription().getPlatform().getArchitecture())
                        .name();
    }
}
