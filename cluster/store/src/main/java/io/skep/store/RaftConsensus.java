package io.skep.store;

import com.google.protobuf.ByteString;
import io.skep.raft.RaftException;
import io.skep.raft.RaftNode;
import io.skep.raft.RaftSettings;
import io.skep.raft.RaftTransport;
import io.skep.raft.ReplicatedStateMachine;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.LongConsumer;

/** Implements {@link Consensus} with Skep's Raft library. {@link RaftNode} documents its threads and bounds. */
public final class RaftConsensus implements Consensus {
    private final RaftNode node;
    private volatile LongConsumer commitListener = _ -> {};

    private RaftConsensus(RaftNode node) {
        this.node = node;
    }

    /**
     * Creates a cluster with this manager as its first member.
     *
     * @throws io.skep.raft.RaftStorageException UNEXPECTED if the directory already contains a log
     */
    public static RaftConsensus bootstrap(RaftSettings settings, RaftTransport transport, StateMachine machine)
            throws IOException {
        return new RaftConsensus(RaftNode.bootstrap(settings, transport, new Adapter(machine)));
    }

    /**
     * Starts with an empty log and waits for a leader to add this manager, or opens the log of an earlier join.
     *
     * @throws io.skep.raft.RaftStorageException if the files are unusable
     */
    public static RaftConsensus join(RaftSettings settings, RaftTransport transport, StateMachine machine)
            throws IOException {
        return new RaftConsensus(RaftNode.join(settings, transport, new Adapter(machine)));
    }

    /**
     * Opens the existing log.
     *
     * @throws io.skep.raft.RaftStorageException if the files are unusable; UNEXPECTED if there are none
     */
    public static RaftConsensus open(RaftSettings settings, RaftTransport transport, StateMachine machine)
            throws IOException {
        return new RaftConsensus(RaftNode.open(settings, transport, new Adapter(machine)));
    }

    /**
     * Opens the existing log as the only manager. Entries that only other managers had are lost. Those managers are
     * ignored from now on, and must leave and rejoin.
     *
     * @throws io.skep.raft.RaftStorageException if not even a prefix of the log is usable; UNEXPECTED if there are no
     *     files
     */
    public static RaftConsensus forceNewCluster(RaftSettings settings, RaftTransport transport, StateMachine machine)
            throws IOException {
        return new RaftConsensus(RaftNode.forceNewCluster(settings, transport, new Adapter(machine)));
    }

    /** Adds a hint about a manager's address, which is used until that manager reports its own. */
    public void learnAddress(String nodeId, String address) {
        node.learnAddress(nodeId, address);
    }

    /** Sets the listener that gets, for each committed proposal, the {@link System#nanoTime()} at which it was made. */
    public void onCommit(LongConsumer listener) {
        commitListener = listener;
    }

    /** Returns why a write to the log failed, if one did in the last few seconds. */
    public Optional<String> diskFailure() {
        return node.diskFailure();
    }

    /** Re-encrypts all files with the current key. Completes when no file uses another key. */
    public CompletableFuture<Void> rewriteWithCurrentKey() {
        return translated(node.rewriteWithCurrentKey());
    }

    /**
     * Completes when the Raft node stops: normally after {@link #close()}, or exceptionally if an entry cannot be
     * applied or Raft fails, which requires a restart.
     */
    public CompletableFuture<Void> stopped() {
        return node.stopped();
    }

    @Override
    public String selfId() {
        return node.selfId();
    }

    @Override
    public Leadership leadership() {
        return leadership(node.leadership());
    }

    @Override
    public void onLeadership(LeadershipListener listener) {
        node.onLeadership(leadership -> listener.leadershipChanged(leadership(leadership)));
    }

    @Override
    public CompletableFuture<Long> propose(long term, ByteString entry) {
        long startNanos = System.nanoTime();
        CompletableFuture<Long> committed = node.propose(term, entry);
        var _ = committed.thenRun(() -> commitListener.accept(startNanos));
        return translated(committed);
    }

    @Override
    public CompletableFuture<Void> readBarrier() {
        return translated(node.readBarrier());
    }

    @Override
    public List<Member> members() {
        return node.members().stream()
                .map(member -> new Member(
                        member.nodeId(), member.address(), member.voter(), member.leader(), member.reachable()))
                .toList();
    }

    @Override
    public void onMembers(Runnable listener) {
        node.onMembers(listener);
    }

    @Override
    public CompletableFuture<Void> putMember(String nodeId, String address) {
        return translated(node.putMember(nodeId, address));
    }

    @Override
    public CompletableFuture<Void> removeMember(String nodeId) {
        return translated(node.removeMember(nodeId));
    }

    @Override
    public CompletableFuture<Void> transferLeadership() {
        return translated(node.transferLeadership());
    }

    @Override
    public void close() {
        node.close();
    }

    private static Leadership leadership(RaftNode.Leadership leadership) {
        return new Leadership(leadership.term(), leadership.leaderId(), leadership.ready());
    }

    private static <T> CompletableFuture<T> translated(CompletableFuture<T> future) {
        return future.exceptionallyCompose(failure -> CompletableFuture.failedFuture(translated(failure)));
    }

    private static Throwable translated(Throwable failure) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        if (!(cause instanceof RaftException refused)) {
            return cause;
        }
        String message = String.valueOf(refused.getMessage());
        return switch (refused.kind()) {
            case NOT_LEADER -> new NotLeaderException(message);
            case UNKNOWN -> new OutcomeUnknownException(message);
            case REFUSED -> new RejectedException(message);
        };
    }

    record Adapter(StateMachine machine) implements ReplicatedStateMachine {
        @Override
        public void apply(long index, ByteString entry) {
            machine.apply(index, entry);
        }

        @Override
        public Snapshot snapshot() {
            return machine.snapshot()::writeTo;
        }

        @Override
        public void restore(InputStream in) throws IOException {
            machine.restore(in);
        }
    }
}
