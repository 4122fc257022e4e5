package io.skep.control.data.verdict;

import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import java.util.stream.Stream;

/** Says whether {@code skep recover} could take over with the periodic copies of a node whose loss ends the quorum. */
final class Survivors {
    static final String COMMAND = "skep recover";

    private Survivors() {}

    static boolean canRecover(ClusterState state, String lostId) {
        return standbys(state, lostId).anyMatch(Survivors::hasState);
    }

    /** Returns what would let the cluster go on without a node, as a command if there is one. */
    static String fix(ClusterState state, String lostId, ProtectionAdvice advice) {
        return standbys(state, lostId).findAny().isEmpty()
                ? advice.forQuorum()
                : "give the standby the cluster state with \"skep app protect --all\", or " + advice.forQuorum();
    }

    private static Stream<Node> standbys(ClusterState state, String lostId) {
        return state.volumes().values().stream()
                .filter(volume -> volume.getNodeId().equals(lostId) && PeriodicCopies.hasCopy(volume))
                .flatMap(volume -> Stream.ofNullable(state.nodes().get(PeriodicCopies.standbyId(volume))))
                .filter(node -> Nodes.isReady(node) && NodeCapabilities.isSkep(node));
    }

    /** The state in a repository may be from before the protection, so it promises nothing. */
    private static boolean hasState(Node node) {
        return node.getRole() == NodeRole.MANAGER || node.hasSharedStateKey();
    }
}
