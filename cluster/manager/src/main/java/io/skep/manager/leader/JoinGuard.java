package io.skep.manager.leader;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;

/**
 * Keeps a node from joining Raft and losing the manager role at the same time. It would become a voter and then delete
 * its log, which can cost the cluster its quorum. Neither side sees the other otherwise: a queued join is not a member
 * yet, and a proposed demotion is not in the committed state.
 */
final class JoinGuard {
    /** One entry for each request in progress. */
    private final List<String> joining = new ArrayList<>();

    /** By node ID, the last version of the state before the node lost the manager role. */
    private final Map<String, Long> demotedAfter = new HashMap<>();

    /**
     * Returns whether a node may join. If so, the caller must call {@link #endJoin}.
     *
     * @param version the version of the state in which the caller saw that the node is to be a manager
     */
    synchronized boolean beginJoin(String nodeId, long version) {
        return version > demotedAfter.getOrDefault(nodeId, -1L) && joining.add(nodeId);
    }

    synchronized void endJoin(String nodeId) {
        joining.remove(nodeId);
    }

    /** Returns whether a node may lose the manager role in the step that follows a version. */
    synchronized boolean tryDemote(String nodeId, long version, BooleanSupplier isMember) {
        if (joining.contains(nodeId) || isMember.getAsBoolean()) {
            return false;
        }
        demotedAfter.put(nodeId, version);
        return true;
    }

    /** The demotions of earlier terms are committed or lost. */
    synchronized void termStarted() {
        demotedAfter.clear();
    }
}
