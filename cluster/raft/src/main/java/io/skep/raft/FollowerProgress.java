package io.skep.raft;

import java.util.ArrayDeque;

/** The leader's replication state for one follower or learner. */
final class FollowerProgress {
    static final long WINDOW_BYTES = 4 << 20;
    private static final int WINDOW_MESSAGES = 64;

    /** The replication mode of a follower. */
    enum Mode {
        /** One append at a time, until the point where the logs diverge is found. */
        PROBE,
        /** Appends are pipelined. */
        REPLICATE,
        /** The follower is receiving a snapshot. */
        SNAPSHOT
    }

    private record InflightAppend(long lastIndex, long bytes) {}

    final String id;
    Mode mode = Mode.PROBE;
    long matchIndex;
    long nextIndex;
    boolean probing;
    boolean diskFailed;
    /** The heartbeat round in which entries were last sent. */
    long sentRound;

    long ackedRound;
    /** The time of its last response, plus the pause that it has announced. */
    long lastContactMillis;

    boolean disconnected;
    long incarnation;
    long sentCommitIndex;
    /** When replication to a removed member stops; 0 for current members. */
    long retiredMillis;

    long snapshotIndex;
    int snapshotChunk;
    boolean snapshotReading;
    long snapshotMillis;

    private final ArrayDeque<InflightAppend> window = new ArrayDeque<>();
    private long windowBytes;

    FollowerProgress(String id, long next, long nowMillis) {
        this.id = id;
        this.nextIndex = next;
        this.lastContactMillis = nowMillis;
    }

    boolean windowOpen() {
        return window.size() < WINDOW_MESSAGES && windowBytes < WINDOW_BYTES;
    }

    void sent(long lastIndex, long bytes) {
        window.add(new InflightAppend(lastIndex, bytes));
        windowBytes += bytes;
    }

    void acknowledged(long index) {
        while (!window.isEmpty() && window.getFirst().lastIndex <= index) {
            windowBytes -= window.removeFirst().bytes;
        }
    }

    void probeFrom(long index) {
        mode = Mode.PROBE;
        nextIndex = index;
        probing = false;
        window.clear();
        windowBytes = 0;
    }
}
