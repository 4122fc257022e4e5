package io.skep.simulation.consensus;

import io.skep.simulation.consensus.LogDisk.QuorumMember;
import io.skep.simulation.environment.SimulatedNetwork;
import io.skep.simulation.environment.Trace;
import io.skep.simulation.environment.ViolationRecorder;
import io.skep.simulation.environment.VirtualTime;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The global view of the simulated log: elections, the committed history and message faults.
 *
 * <p>Elections are decided here, with knowledge of all logs, by Raft's rules: a leader needs the votes of a reachable
 * majority whose logs are not ahead of its own. This allows elections at the worst possible moments. Everything else
 * uses messages, which are lost, duplicated and reordered. Every entry that a manager considers committed is compared
 * with the global history.
 */
public final class SimulatedQuorum {
    /** The points at which a leader can be deposed. */
    public enum Moment {
        /** The leader has appended an entry that no manager has synced yet. */
        PROPOSED,
        /** A follower has synced the entry, but the leader has not received the acknowledgement. */
        REPLICATED,
        /** The leader knows that an entry is committed, and has not applied it. */
        COMMITTED,
        /** The leader applied an entry, and nobody else knows that it is committed. */
        APPLIED,
        /** A new leader was elected, and is not ready yet. */
        ELECTED
    }

    private static final long CHECK_NANOS = 50_000_000;
    private static final long ELECTION_MIN_NANOS = 150_000_000;
    private static final int ELECTION_SPREAD_NANOS = 900_000_000;
    private static final int LOST_IN = 100;

    private record CommittedEntry(long term, @Nullable Object data) {}

    private final VirtualTime time;
    private final SimulatedNetwork network;
    private final Random random;
    private final Trace trace;
    private final ViolationRecorder verdict;
    private final Map<String, SimulatedConsensus> live = new LinkedHashMap<>();
    private final List<CommittedEntry> history = new ArrayList<>();
    private final EnumMap<Moment, Integer> armed = new EnumMap<>(Moment.class);
    private long lastTerm;
    private long leaderlessSince = -1;
    private long patienceNanos;
    private boolean messagesSuffer = true;
    private int elections;

    public SimulatedQuorum(
            VirtualTime time, SimulatedNetwork network, Random random, Trace trace, ViolationRecorder verdict) {
        this.time = time;
        this.network = network;
        this.random = random;
        this.trace = trace;
        this.verdict = verdict;
        time.afterNanos(CHECK_NANOS, this::check);
    }

    VirtualTime time() {
        return time;
    }

    Random random() {
        return random;
    }

    Trace trace() {
        return trace;
    }

    ViolationRecorder verdict() {
        return verdict;
    }

    public int elections() {
        return elections;
    }

    /** Stops random message loss and forced leader changes. */
    public void stopFaults() {
        messagesSuffer = false;
        armed.clear();
    }

    void join(SimulatedConsensus consensus) {
        live.put(consensus.selfId(), consensus);
    }

    void leave(SimulatedConsensus consensus) {
        live.remove(consensus.selfId(), consensus);
    }

    /** Returns the manager that leads in the newest term, if there is one. */
    @Nullable
    public SimulatedConsensus leader() {
        SimulatedConsensus found = null;
        for (SimulatedConsensus each : live.values()) {
            if (each.leads() && (found == null || each.term() > found.term())) {
                found = each;
            }
        }
        return found;
    }

    /** Sends a message between managers. It may be lost or duplicated. */
    void send(SimulatedConsensus from, String to, Consumer<SimulatedConsensus> message) {
        SimulatedConsensus target = live.get(to);
        if (target == null || !network.isReachable(from.host(), target.host())) {
            return;
        }
        if (messagesSuffer && random.nextInt(LOST_IN) == 0) {
            return;
        }
        int copies = messagesSuffer && random.nextInt(LOST_IN) == 0 ? 2 : 1;
        for (int i = 0; i < copies; i++) {
            time.afterNanos(network.latencyNanos(from.host(), target.host()), () -> {
                if (live.get(to) == target && network.isReachable(from.host(), target.host())) {
                    target.process().run(() -> message.accept(target));
                }
            });
        }
    }

    /** Notifies the other managers that a manager's connections have closed. */
    void disconnected(SimulatedConsensus ended) {
        for (SimulatedConsensus other : live.values()) {
            time.afterNanos(network.latencyNanos(ended.host(), other.host()), () -> {
                if (network.isReachable(ended.host(), other.host())) {
                    other.process().run(() -> other.disconnected(ended.selfId()));
                }
            });
        }
    }

    /** Checks an entry that a manager considers committed against the global history, and records it if it is new. */
    void committed(String who, long index, LogDisk.Entry entry) {
        int at = (int) index - 1;
        CommittedEntry now = new CommittedEntry(entry.term(), entry.data() == null ? entry.seats() : entry.data());
        if (at < history.size()) {
            if (!history.get(at).equals(now)) {
                throw verdict.violation("consistent history", who + " committed a different entry at index " + index);
            }
        } else if (at == history.size()) {
            history.add(now);
        } else {
            throw verdict.violation("consistent history", who + " committed entry " + index + " before entry " + at);
        }
    }

    /** Returns the term of the last election. */
    public long lastTerm() {
        return lastTerm;
    }

    /** Returns the term in which a committed entry was proposed. */
    public long termOf(long index) {
        return history.get((int) index - 1).term();
    }

    /** Deposes the leader when it reaches this point for the given number of times. */
    public void arm(Moment moment, int count) {
        armed.put(moment, count);
    }

    void reached(Moment moment) {
        Integer left = armed.get(moment);
        if (left == null) {
            return;
        }
        if (left > 1) {
            armed.put(moment, left - 1);
        } else {
            armed.remove(moment);
            trace.log("fault", "", () -> "leader deposed at " + moment);
            depose();
        }
    }

    /** Forces the election of a different leader. */
    public void depose() {
        SimulatedConsensus old = leader();
        elect(candidate -> candidate != old);
    }

    /** Hands leadership to the best other voter; returns whether there was one. */
    boolean transfer(SimulatedConsensus from) {
        return elect(candidate -> candidate != from);
    }

    private void check() {
        time.afterNanos(CHECK_NANOS, this::check);
        live.values().forEach(SimulatedConsensus::checkContact);
        SimulatedConsensus leader = leader();
        if (leader != null && hasMajority(leader)) {
            leaderlessSince = -1;
            return;
        }
        if (leaderlessSince < 0) {
            leaderlessSince = time.nanos();
            patienceNanos = ELECTION_MIN_NANOS + random.nextInt(ELECTION_SPREAD_NANOS);
        } else if (time.nanos() - leaderlessSince >= patienceNanos) {
            elect(candidate -> true);
            leaderlessSince = -1;
        }
    }

    private boolean reach(SimulatedConsensus one, SimulatedConsensus other) {
        return network.isReachable(one.host(), other.host())
                && network.isReachable(other.host(), one.host())
                && !one.process().isStopped()
                && !other.process().isStopped();
    }

    private boolean hasMajority(SimulatedConsensus leader) {
        return SimulatedConsensus.isMajority(leader.disk().members(), seat -> {
            SimulatedConsensus other = voter(seat);
            return other != null && reach(leader, other);
        });
    }

    /** Returns the manager that has a vote, unless it is down or has lost its log since it became a voter. */
    private @Nullable SimulatedConsensus voter(QuorumMember seat) {
        SimulatedConsensus found = live.get(seat.nodeId());
        return found != null && found.disk() == seat.disk() ? found : null;
    }

    private interface Eligible {
        boolean test(SimulatedConsensus candidate);
    }

    private boolean elect(Eligible eligible) {
        List<SimulatedConsensus> candidates = new ArrayList<>();
        for (SimulatedConsensus each : live.values()) {
            if (eligible.test(each) && !voters(each).isEmpty()) {
                candidates.add(each);
            }
        }
        if (candidates.isEmpty()) {
            return false;
        }
        SimulatedConsensus chosen = candidates.get(random.nextInt(candidates.size()));
        List<SimulatedConsensus> voters = voters(chosen);
        // A leader whose vote is not needed stays a stale leader until it learns of the new one.
        List<SimulatedConsensus> others = voters.stream()
                .filter(voter -> voter == chosen || !voter.leads())
                .toList();
        if (others.size()
                > chosen.disk().members().stream().filter(QuorumMember::voter).count() / 2) {
            voters = others;
        }
        lastTerm++;
        elections++;
        for (SimulatedConsensus voter : voters) {
            voter.voted(lastTerm);
        }
        for (int i = 0; i < history.size(); i++) {
            long index = i + 1L;
            if (chosen.disk().has(index)
                    && chosen.disk().entry(index).term() != history.get(i).term()) {
                throw verdict.violation(
                        "consistent history", chosen.selfId() + " was elected without committed entry " + index);
            }
        }
        if (chosen.disk().last() < history.size()) {
            throw verdict.violation(
                    "consistent history", chosen.selfId() + " was elected without all committed entries");
        }
        chosen.lead(lastTerm);
        reached(Moment.ELECTED);
        return true;
    }

    /** Returns a majority that would vote for the candidate, or an empty list if there is none. */
    private List<SimulatedConsensus> voters(SimulatedConsensus candidate) {
        if (candidate.process().isStopped()) {
            return List.of();
        }
        List<SimulatedConsensus> found = new ArrayList<>();
        int voters = 0;
        for (QuorumMember seat : candidate.disk().members()) {
            if (!seat.voter()) {
                continue;
            }
            voters++;
            SimulatedConsensus other = voter(seat);
            if (other != null && reach(candidate, other) && !isAhead(other.disk(), candidate.disk())) {
                found.add(other);
            }
        }
        return found.contains(candidate) && found.size() > voters / 2 ? found : List.of();
    }

    private static boolean isAhead(LogDisk one, LogDisk other) {
        return one.lastTerm() != other.lastTerm() ? one.lastTerm() > other.lastTerm() : one.last() > other.last();
    }
}
