package io.skep.simulation.consensus;

import com.google.protobuf.ByteString;
import io.skep.store.StateMachine;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A manager's stored log: a snapshot and the entries after it. Unsynced entries are lost in a power failure. A manager
 * that rejoins without state gets a new instance.
 */
public final class LogDisk {
    /**
     * A member of the quorum.
     *
     * @param disk the log that it had when it became a voter, or null for a learner; with any other log it has
     *     forgotten its promises, and its responses do not count
     */
    public record QuorumMember(
            String nodeId,
            String address,
            boolean voter,
            @Nullable LogDisk disk) {}

    /**
     * A log entry.
     *
     * @param data the state machine command, or null
     * @param seats the membership from this entry on, or null
     */
    record Entry(
            long term, @Nullable ByteString data, @Nullable List<QuorumMember> seats) {}

    /** The state and the membership as of one entry. */
    record Snapshot(long index, long term, StateMachine.Snapshot state, List<QuorumMember> seats) {}

    long term;

    @Nullable
    Snapshot snapshot;

    private long base;
    private long baseTerm;
    private final List<Entry> entries = new ArrayList<>();
    private @Nullable List<QuorumMember> seats;
    private long synced;

    long base() {
        return base;
    }

    long last() {
        return base + entries.size();
    }

    long lastTerm() {
        return entries.isEmpty() ? baseTerm : entries.getLast().term();
    }

    long synced() {
        return synced;
    }

    void synced(long index) {
        synced = Math.max(synced, Math.min(index, last()));
    }

    boolean has(long index) {
        return index > base && index <= last();
    }

    Entry entry(long index) {
        return entries.get((int) (index - base - 1));
    }

    /** Returns the term of an entry, or -1 when it is not known. */
    long termOf(long index) {
        return index == base ? baseTerm : has(index) ? entry(index).term() : -1;
    }

    List<Entry> from(long index, int countMax) {
        int first = (int) (index - base - 1);
        return List.copyOf(entries.subList(first, Math.min(entries.size(), first + countMax)));
    }

    void append(Entry entry) {
        entries.add(entry);
        seats = null;
    }

    /** Deletes the entries after an index. */
    void truncate(long index) {
        entries.subList((int) (index - base), entries.size()).clear();
        seats = null;
        synced = Math.min(synced, index);
    }

    /** Discards the entries up to an index, which a snapshot covers. */
    void compact(long index) {
        long term = termOf(index);
        entries.subList(0, (int) (index - base)).clear();
        base = index;
        baseTerm = term;
    }

    /** Installs a snapshot from the leader, keeping the later entries if the log matches. */
    void install(Snapshot installed) {
        snapshot = installed;
        seats = null;
        if (termOf(installed.index()) == installed.term()) {
            compact(installed.index());
        } else {
            entries.clear();
            base = installed.index();
            baseTerm = installed.term();
        }
        synced = Math.max(Math.min(synced, last()), base);
    }

    void losePower() {
        truncate(Math.max(synced, base));
    }

    /** Returns the latest membership in the log, which is the one in effect. */
    public List<QuorumMember> members() {
        List<QuorumMember> known = seats;
        if (known == null) {
            known = membersAt(last());
            seats = known;
        }
        return known;
    }

    List<QuorumMember> membersAt(long index) {
        for (long i = index; i > base; i--) {
            List<QuorumMember> found = entry(i).seats();
            if (found != null) {
                return found;
            }
        }
        Snapshot kept = snapshot;
        return kept == null ? List.of() : kept.seats();
    }
}
