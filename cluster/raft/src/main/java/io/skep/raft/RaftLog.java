package io.skep.raft;

import com.google.protobuf.InvalidProtocolBufferException;
import io.skep.wire.RaftEntry;
import io.skep.wire.RaftEntryType;
import io.skep.wire.RaftLogStart;
import io.skep.wire.RaftMembership;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The in-memory log: all entries after a start position with a known index and term. Bounded because snapshots advance
 * the start (see {@link RaftLimits}).
 */
final class RaftLog {
    static final long UNKNOWN_TERM = -1;

    private long startIndex;
    private long startTerm;
    private final List<RaftEntry> entries = new ArrayList<>();
    private final NavigableMap<Long, RaftConfiguration> memberships = new TreeMap<>();

    /**
     * Creates a log.
     *
     * @param snapshotIndex the index at which the given membership was in effect
     */
    RaftLog(RaftLogStart start, List<RaftEntry> entries, long snapshotIndex, RaftConfiguration membership) {
        this.startIndex = start.getIndex();
        this.startTerm = start.getTerm();
        memberships.put(snapshotIndex, membership);
        for (RaftEntry entry : entries) {
            this.entries.add(entry);
            if (entry.getIndex() > snapshotIndex) {
                trackMembership(entry);
            }
        }
    }

    long startIndex() {
        return startIndex;
    }

    RaftLogStart start() {
        return RaftLogStart.newBuilder().setIndex(startIndex).setTerm(startTerm).build();
    }

    long lastIndex() {
        return startIndex + entries.size();
    }

    long lastTerm() {
        return entries.isEmpty() ? startTerm : entries.getLast().getTerm();
    }

    /** Returns the term of an entry, or UNKNOWN_TERM if it was compacted or does not exist yet. */
    long term(long index) {
        if (index == startIndex) {
            return startTerm;
        }
        return index < startIndex || index > lastIndex()
                ? UNKNOWN_TERM
                : entry(index).getTerm();
    }

    RaftEntry entry(long index) {
        return entries.get((int) (index - startIndex - 1));
    }

    /** Returns entries of an inclusive range up to {@code bytesMax} in total, but always the first one. */
    List<RaftEntry> slice(long from, long to, long bytesMax) {
        List<RaftEntry> slice = new ArrayList<>();
        long total = 0;
        for (long index = from; index <= to; index++) {
            RaftEntry entry = entry(index);
            total += entry.getSerializedSize();
            if (!slice.isEmpty() && total > bytesMax) {
                break;
            }
            slice.add(entry);
        }
        return slice;
    }

    void append(RaftEntry entry) {
        if (entry.getIndex() != lastIndex() + 1) {
            throw new IllegalStateException(
                    "entry " + entry.getIndex() + " cannot follow entry " + lastIndex() + " of the log");
        }
        entries.add(entry);
        trackMembership(entry);
    }

    /** Deletes the entry at an index and all later ones. */
    void truncate(long from) {
        entries.subList((int) (from - startIndex - 1), entries.size()).clear();
        memberships.tailMap(from, true).clear();
    }

    /** Discards the entries up to an index. */
    void compact(long upTo) {
        if (upTo <= startIndex) {
            return;
        }
        long term = term(upTo);
        entries.subList(0, (int) (upTo - startIndex)).clear();
        startIndex = upTo;
        startTerm = term;
        Long inForce = memberships.floorKey(upTo);
        if (inForce != null) {
            memberships.headMap(inForce, false).clear();
        }
    }

    /** Replaces the whole log with a snapshot position. */
    void reset(long index, long term, RaftConfiguration membership) {
        entries.clear();
        memberships.clear();
        startIndex = index;
        startTerm = term;
        memberships.put(index, membership);
    }

    /** Returns the total size of the entries from {@code after} (exclusive) to {@code upTo} (inclusive). */
    long bytes(long after, long upTo) {
        long total = 0;
        for (long index = Math.max(after, startIndex) + 1; index <= upTo; index++) {
            total += entry(index).getSerializedSize();
        }
        return total;
    }

    /** Returns the newest membership, which is in force though it may not be committed yet. */
    RaftConfiguration membership() {
        return memberships.lastEntry().getValue();
    }

    long membershipIndex() {
        return memberships.lastKey();
    }

    RaftConfiguration membershipAt(long index) {
        var entry = memberships.floorEntry(index);
        return entry == null ? memberships.firstEntry().getValue() : entry.getValue();
    }

    private void trackMembership(RaftEntry entry) {
        if (entry.getType() == RaftEntryType.RAFT_ENTRY_TYPE_MEMBERSHIP) {
            try {
                memberships.put(entry.getIndex(), RaftConfiguration.of(RaftMembership.parseFrom(entry.getData())));
            } catch (InvalidProtocolBufferException e) {
                throw new IllegalStateException("failed to parse the membership in log entry " + entry.getIndex(), e);
            }
        }
    }
}
