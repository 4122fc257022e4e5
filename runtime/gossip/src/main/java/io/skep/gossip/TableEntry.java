package io.skep.gossip;

import com.google.protobuf.ByteString;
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
}
