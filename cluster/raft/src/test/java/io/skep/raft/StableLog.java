package io.skep.raft;

import io.skep.wire.RaftEntry;
import io.skep.wire.RaftHardState;
import io.skep.wire.RaftLogStart;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** The hard state and log that a manager would find after a power cut that loses every unsynced byte. */
record StableLog(WriteAheadLog.Loaded loaded) {
    static StableLog of(MemoryDisk disk) {
        try {
            MemoryDisk synced = disk.syncedCopy();
            return new StableLog(
                    WriteAheadLog.exists(synced)
                            ? WriteAheadLog.open(synced, new TestKeys(), Long.MAX_VALUE, false)
                                    .loaded()
                            : new WriteAheadLog.Loaded(
                                    RaftHardState.getDefaultInstance(),
                                    RaftLogStart.getDefaultInstance(),
                                    List.of(),
                                    List.of()));
        } catch (IOException e) {
            throw RaftSafety.violation(RaftSafety.Rule.PERSISTENCE, "the synced log is unreadable: " + e.getMessage());
        }
    }

    /** Returns the log after these appends were synced, without decrypting the files again. */
    StableLog after(List<RaftEffect.Persist> writes) {
        List<RaftEntry> entries = new ArrayList<>(loaded.entries());
        writes.forEach(write -> entries.addAll(write.entries()));
        return new StableLog(new WriteAheadLog.Loaded(loaded.hardState(), loaded.start(), entries, List.of()));
    }

    RaftHardState hardState() {
        return loaded.hardState();
    }

    long lastIndex() {
        return loaded.end().getIndex();
    }

    /** Returns whether the entry is in the log or in the part that a snapshot has replaced. */
    boolean holds(long index, long term) {
        long position = index - loaded.start().getIndex() - 1;
        return position < 0
                || (position < loaded.entries().size()
                        && loaded.entries().get((int) position).getTerm() == term);
    }
}
