package io.skep.manager;

import io.skep.common.label.SkepLabel;
import io.skep.manager.rpc.Causes;
import io.skep.store.ClusterState;
import io.skep.store.Consensus;
import io.skep.wire.Node;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a witness, which is usually the slowest manager, pass the leadership on. It must still be able to win an
 * election, because it may be the only survivor with the newest entries.
 */
final class WitnessRole {
    static final Duration CHECK_PERIOD = Duration.ofSeconds(10);

    private static final Logger LOG = LoggerFactory.getLogger(WitnessRole.class);

    private final Consensus consensus;
    private final Supplier<ClusterState> state;

    WitnessRole(Consensus consensus, Supplier<ClusterState> state) {
        this.consensus = consensus;
        this.state = state;
    }

    void yieldLeadership() {
        if (!consensus.leadership().ready() || !isWitness(consensus.selfId())) {
            return;
        }
        List<String> successors = consensus.members().stream()
                .filter(member ->
                        member.voter() && member.reachable() && !member.nodeId().equals(consensus.selfId()))
                .map(Consensus.Member::nodeId)
                .toList();
        // Raft chooses the successor, so two witnesses could take turns for ever.
        if (!successors.isEmpty() && successors.stream().noneMatch(this::isWitness)) {
            LOG.info("raft: transferring leadership, because this node is a witness");
            var _ = consensus.transferLeadership().whenComplete((_, failure) -> {
                if (failure != null) {
                    LOG.warn("raft: failed to transfer leadership: {}", Causes.message(failure));
                }
            });
        }
    }

    private boolean isWitness(String nodeId) {
        Node node = state.get().nodes().get(nodeId);
        return node != null && node.getSpec().getAnnotations().containsLabels(SkepLabel.CLUSTER_WITNESS.key());
    }
}
