package io.skep.control.status.explain;

import io.skep.common.NodeCondition;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.wire.Node;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The Raft quorum as one manager sees it. Only voters count.
 *
 * @param leaderId empty without a leader
 */
public record QuorumStatus(String leaderId, int managers, int reachable) {
    public static QuorumStatus of(List<Member> members) {
        List<Member> voters = members.stream().filter(Member::voter).toList();
        return new QuorumStatus(
                members.stream()
                        .filter(Member::leader)
                        .map(Member::nodeId)
                        .findFirst()
                        .orElse(""),
                voters.size(),
                (int) voters.stream().filter(Member::reachable).count());
    }

    /** Like {@link #of(List)}, but counts managers that report a storage failure as unreachable. */
    public static QuorumStatus of(List<Member> members, ClusterState state) {
        QuorumStatus quorum = of(members);
        long failed = members.stream()
                .filter(member -> member.voter() && member.reachable() && !member.leader())
                .filter(member -> hasFailed(state.nodes().get(member.nodeId())))
                .count();
        return new QuorumStatus(quorum.leaderId, quorum.managers, quorum.reachable - (int) failed);
    }

    private static boolean hasFailed(@Nullable Node manager) {
        return manager != null
                && manager.getDescription().getConditionsList().stream()
                        .anyMatch(condition -> condition.getType().equals(NodeCondition.Type.MANAGER_FAILED.id()));
    }

    public int required() {
        return managers / 2 + 1;
    }

    public boolean isAvailable() {
        return !leaderId.isEmpty() && reachable >= required();
    }
}
