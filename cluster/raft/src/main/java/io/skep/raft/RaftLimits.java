package io.skep.raft;

/**
 * Size limits of the Raft log.
 *
 * @param snapshotEntries the number of applied entries that triggers a snapshot
 * @param snapshotBytes the size of applied entries that triggers a snapshot
 * @param trailingEntries the maximum number of entries retained before a snapshot, for slow followers
 * @param trailingBytes the maximum size of those entries
 * @param proposalBytes the maximum size of proposed but unapplied entries
 * @param segmentBytes the size at which a new log segment starts
 */
public record RaftLimits(
        int snapshotEntries,
        long snapshotBytes,
        int trailingEntries,
        long trailingBytes,
        long proposalBytes,
        long segmentBytes) {
    public static final RaftLimits DEFAULT = new RaftLimits(20_000, 8 << 20, 5_000, 2 << 20, 60 << 20, 4 << 20);

    public RaftLimits {
        if (snapshotEntries < 1
                || snapshotBytes < 1
                || trailingEntries < 0
                || trailingBytes < 0
                || proposalBytes < 1
                || segmentBytes < 1) {
            throw new IllegalArgumentException("limits must be positive");
        }
    }

    /**
     * Returns the size of the entries in one message. It scales with the segments, so small limits split appends too.
     */
    long appendBytes() {
        return segmentBytes / 8;
    }
}
