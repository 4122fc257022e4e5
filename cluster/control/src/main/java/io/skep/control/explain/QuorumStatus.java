package io.skep.control.explain;

import io.skep.store.Consensus.Member;
import java.util.List;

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

    public int required() {
        return managers / 2 + 1;
    }

    public boolean isAvailable() {
        return !leaderId.isEmpty() && reachable >= required();
    }
}
