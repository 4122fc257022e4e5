package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A table entry, or the tombstone of a deleted one.
 *
 * @param time the owner's Lamport time of the change
 * @param forgetMillis the time at which a tombstone is reaped
 */
record Held(long time, String owner, ByteString value, long forgetMillis) {
    /** The table and key of an entry within a network. */
    record Place(String table, String key) {}

    Held(long time, String owner, ByteString value) {
        this(time, owner, value, Long.MAX_VALUE);
    }

    boolean deleted() {
        return forgetMillis != Long.MAX_VALUE;
    }

    static @Nullable Held live(@Nullable Held held) {
        return held == null || held.deleted() ? null : held;
    }

    /** Returns a number that is the same on all nodes that hold the same entries, in any order; deleted ones aside. */
    static long checksum(Map<Place, Held> entries) {
        long sum = 0;
        for (Map.Entry<Place, Held> entry : entries.entrySet()) {
            Held held = entry.getValue();
            if (!held.deleted()) {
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
