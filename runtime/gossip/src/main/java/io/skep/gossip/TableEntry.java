package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A table entry, or the tombstone of a deleted one.
 *
 * @param time the owner's Lamport time of the change
 * @param reapAtMillis the time at which a tombstone is reaped
 */
record TableEntry(long time, String owner, ByteString value, long reapAtMillis) {
    /** The table and key of an entry within a network. */
    record EntryKey(String table, String key) {}

    TableEntry(long time, String owner, ByteString value) {
        this(time, owner, value, Long.MAX_VALUE);
    }

    boolean isTombstone() {
        return reapAtMillis != Long.MAX_VALUE;
    }

    static @Nullable TableEntry live(@Nullable TableEntry held) {
        return held == null || held.isTombstone() ? null : held;
    }

    /** Returns a number that is the same on all nodes that hold the same entries, in any order; deleted ones aside. */
    static long checksum(Map<EntryKey, TableEntry> entries) {
        long sum = 0;
        for (Map.Entry<EntryKey, TableEntry> entry : entries.entrySet()) {
            TableEntry held = entry.getValue();
            if (!held.isTombstone()) {
                sum += mix(mix(held.time)
                        + ((long) entry.getKey().key.hashCode() << Integer.SIZE)
                        + held.owner.hashCode());
            }
        }
        return sum;
    }

    /** Spreads each bit over the whole number, so that differences do not make up for each other in a sum. */
    private static long mix(long number) {
        long product = number * 0x9e3779b97f4a7c15L;
        return product ^ (product >>> Integer.SIZE);
    }
}
