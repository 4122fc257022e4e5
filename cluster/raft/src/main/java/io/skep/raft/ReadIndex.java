package io.skep.raft;

import static io.skep.raft.RaftOutput.message;

import io.skep.raft.RaftEffect.Completed;
import io.skep.raft.RaftException.Kind;
import io.skep.raft.RaftState.Role;
import io.skep.wire.RaftMessage;
import io.skep.wire.RaftRead;
import io.skep.wire.RaftReadAnswer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Linearizable reads. The leader records its commit index and waits until a majority acknowledges a later heartbeat; a
 * follower asks the leader for that index. The read completes once the index is applied. At most {@link #READS_MAX}
 * reads wait.
 */
final class ReadIndex {
    static final int READS_MAX = 10_000;

    /** A local read that waits for its read index, or for that index to be applied. */
    private record LocalRead(long ticket, long deadline) {}

    private record WaitingRead(LocalRead read, long index) {}

    /** A read that the leader must confirm: its own (empty peer) or a follower's. */
    private record LeaderRead(
            String peer, long peerReadId, @Nullable LocalRead own, long round, long index) {}

    private final RaftState state;
    private final RaftOutput output;
    private final Followers followers;

    private final List<LocalRead> newReads = new ArrayList<>();
    private final List<LocalRead> forwardedReads = new ArrayList<>();
    private long readId;
    private long readForwardedMillis;
    private final List<WaitingRead> waitingReads = new ArrayList<>();
    private final List<LeaderRead> leaderReads = new ArrayList<>();

    ReadIndex(RaftState state, RaftOutput output, Followers followers) {
        this.state = state;
        this.output = output;
        this.followers = followers;
        readId = state.random.nextLong();
    }

    void read(long ticket) {
        if (newReads.size() + forwardedReads.size() + waitingReads.size() + leaderReads.size() >= READS_MAX) {
            output.fail(ticket, Kind.NOT_LEADER, "too many reads are waiting for a leader: the limit is " + READS_MAX);
            return;
        }
        newReads.add(new LocalRead(ticket, state.now + 2L * state.timing.electionMaxMillis()));
    }

    void handleRequest(String from, RaftMessage message, RaftRead read) {
        if (state.role == Role.LEADER && message.getTerm() <= state.term && leaderReads.size() < READS_MAX) {
            leaderReads.add(new LeaderRead(from, read.getId(), null, 0, 0));
        }
    }

    void handleResponse(RaftReadAnswer answer) {
        if (answer.getId() == readId && !forwardedReads.isEmpty()) {
            for (LocalRead read : forwardedReads) {
                waitingReads.add(new WaitingRead(read, answer.getIndex()));
            }
            forwardedReads.clear();
        }
    }

    /** Requeues the reads that were forwarded to the previous leader. */
    void requeueForwardedReads() {
        newReads.addAll(0, forwardedReads);
        forwardedReads.clear();
    }

    /** Requeues the local reads that this manager was confirming as leader. */
    void leadershipLost() {
        for (LeaderRead read : leaderReads) {
            if (read.own() != null) {
                newReads.add(read.own());
            }
        }
        leaderReads.clear();
    }

    long deadline() {
        long deadline = Long.MAX_VALUE;
        if (!forwardedReads.isEmpty() && state.leader != null && state.role != Role.LEADER) {
            deadline = Math.min(deadline, readForwardedMillis + state.timing.heartbeatMillis());
        }
        for (List<LocalRead> reads : List.of(newReads, forwardedReads)) {
            if (!reads.isEmpty()) {
                deadline = Math.min(deadline, reads.getFirst().deadline());
            }
        }
        for (WaitingRead waiting : waitingReads) {
            deadline = Math.min(deadline, waiting.read().deadline());
        }
        return deadline;
    }

    void tick() {
        expire(newReads);
        expire(forwardedReads);
        Iterator<WaitingRead> waiting = waitingReads.iterator();
        while (waiting.hasNext()) {
            WaitingRead read = waiting.next();
            if (state.now >= read.read().deadline()) {
                waiting.remove();
                failRead(read.read());
            }
        }
        leaderReads.removeIf(read -> {
            LocalRead own = read.own();
            if (own != null && state.now >= own.deadline()) {
                failRead(own);
                return true;
            }
            return false;
        });
        if (!forwardedReads.isEmpty()
                && state.leader != null
                && state.now - readForwardedMillis >= state.timing.heartbeatMillis()) {
            sendReadIndex(state.leader);
        }
    }

    private void expire(List<LocalRead> reads) {
        while (!reads.isEmpty() && state.now >= reads.getFirst().deadline()) {
            failRead(reads.removeFirst());
        }
    }

    private void failRead(LocalRead read) {
        output.fail(
                read.ticket(),
                Kind.NOT_LEADER,
                "no leader confirmed a read within " + 2 * state.timing.electionMaxMillis() + " ms");
    }

    void drive() {
        if (state.role == Role.LEADER) {
            for (LocalRead read : newReads) {
                leaderReads.add(new LeaderRead("", 0, read, 0, 0));
            }
            newReads.clear();
            confirmReads();
        } else if (state.diskFailed && state.isOnlyVoter()) {
            // No other manager can lead, so every entry on this disk stays in the log, and there are no others.
            state.commitIndex = state.durable;
            newReads.forEach(read -> waitingReads.add(new WaitingRead(read, state.commitIndex)));
            newReads.clear();
        } else if (state.leader != null && forwardedReads.isEmpty() && !newReads.isEmpty()) {
            forwardedReads.addAll(newReads);
            newReads.clear();
            readId++;
            sendReadIndex(state.leader);
        }
        waitingReads.removeIf(waiting -> {
            if (waiting.index() <= state.applyIndex) {
                output.add(new Completed(waiting.read().ticket(), waiting.index()));
                return true;
            }
            return false;
        });
    }

    private void sendReadIndex(String to) {
        readForwardedMillis = state.now;
        output.send(to, message().setRead(RaftRead.newBuilder().setId(readId)));
    }

    private void confirmReads() {
        if (leaderReads.isEmpty() || state.commitIndex < state.termStartIndex) {
            return;
        }
        boolean waitsForRound = false;
        for (int i = 0; i < leaderReads.size(); i++) {
            LeaderRead read = leaderReads.get(i);
            if (read.round() == 0) {
                leaderReads.set(
                        i,
                        new LeaderRead(
                                read.peer(), read.peerReadId(), read.own(), followers.round() + 1, state.commitIndex));
                waitsForRound = true;
            } else if (read.round() > followers.round()) {
                waitsForRound = true;
            }
        }
        if (waitsForRound && followers.confirmedRound() >= followers.round()) {
            followers.broadcastHeartbeat();
        }
        long confirmed = followers.confirmedRound();
        leaderReads.removeIf(read -> {
            if (read.round() > confirmed) {
                return false;
            }
            LocalRead own = read.own();
            if (own != null) {
                waitingReads.add(new WaitingRead(own, read.index()));
            } else {
                output.send(
                        read.peer(),
                        message()
                                .setReadAnswer(RaftReadAnswer.newBuilder()
                                        .setId(read.peerReadId())
                                        .setIndex(read.index())));
            }
            return true;
        });
    }
}
