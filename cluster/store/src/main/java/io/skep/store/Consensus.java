package io.skep.store;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The interface through which managers replicate one log.
 *
 * <p>Guarantees: an entry whose future has completed is on stable storage on a majority and applied locally; entries
 * proposed in one term are applied in order, without gaps; the state machine sees the same entries in the same order on
 * every manager. Methods never block. Futures complete on a thread of the implementation, which must not be blocked.
 */
public interface Consensus extends AutoCloseable {
    /** Returns the node id of this manager. */
    String selfId();

    Leadership leadership();

    /** Calls the listener at each change of {@link #leadership()}, in order, on one thread. */
    void onLeadership(LeadershipListener listener);

    /**
     * Appends an entry. Proposed but unapplied entries are limited to 32 MiB. A proposal beyond the limit fails with
     * {@link NotLeaderException}, and the leader steps down because later entries must not be applied without it.
     * Callers stay well below the limit by waiting for earlier entries.
     *
     * @param term the term in which the caller expects to be the leader; a mismatch fails with
     *     {@link NotLeaderException}
     * @return completes with the entry's index once it is committed and applied locally; fails with
     *     {@link NotLeaderException} if it was definitely not appended, or with {@link OutcomeUnknownException} if
     *     leadership was lost before the outcome was known
     */
    CompletableFuture<Long> propose(long term, ByteString entry);

    /**
     * Completes when this manager has applied every entry that was committed before the call. Works on any manager;
     * fails with {@link NotLeaderException} if no leader confirms the read within the time that an election takes.
     */
    CompletableFuture<Void> readBarrier();

    /** Returns the members as this manager knows them. */
    List<Member> members();

    /** Calls the listener once initially and after each change of {@link #members()}, on one thread. */
    void onMembers(Runnable listener);

    /**
     * Adds a manager or updates its address. A new member catches up as a learner and is then promoted to voter.
     * Completes once the promotion is committed, which never happens while the manager is unreachable, so callers need
     * a timeout. Leader only. Idempotent.
     */
    CompletableFuture<Void> putMember(String nodeId, String address);

    /**
     * Removes a manager. Leader only. A leader asked to remove itself transfers leadership and fails with
     * {@link NotLeaderException}, so that the caller retries on the next leader. Fails with {@link RejectedException}
     * if the remaining reachable members would not form a quorum.
     */
    CompletableFuture<Void> removeMember(String nodeId);

    /**
     * Transfers leadership to the most up-to-date other voter; completes when this manager is no longer the leader.
     * Fails with {@link RejectedException} if there is no such voter or the transfer times out, in which case this
     * manager remains the leader.
     */
    CompletableFuture<Void> transferLeadership();

    @Override
    void close();

    /**
     * The current leader, as this manager knows it.
     *
     * @param term the newest term that this manager knows
     * @param leaderId node id of the leader of that term, or null while there is none
     * @param ready true when this manager leads and has applied every entry of former terms
     */
    record Leadership(long term, @Nullable String leaderId, boolean ready) {}

    /** Receives leadership changes. */
    @FunctionalInterface
    interface LeadershipListener {
        void leadershipChanged(Leadership leadership);
    }

    /**
     * A member of the Raft cluster.
     *
     * @param nodeId its node ID, authenticated by its certificate
     * @param address host:port of its manager API
     * @param voter false while it is still catching up on the log
     * @param leader whether it is the leader
     * @param reachable whether the leader can reach it
     */
    record Member(String nodeId, String address, boolean voter, boolean leader, boolean reachable) {}

    /** This manager is not the leader; the entry was not appended. */
    final class NotLeaderException extends RuntimeException {
        public NotLeaderException(String message) {
            super(message);
        }
    }

    /** Leadership was lost before the outcome was known: the entry may or may not become part of the log. */
    final class OutcomeUnknownException extends RuntimeException {
        public OutcomeUnknownException(String message) {
            super(message);
        }
    }

    /** The request is not possible in the current state; nothing was changed. */
    final class RejectedException extends RuntimeException {
        public RejectedException(String message) {
            super(message);
        }
    }
}
