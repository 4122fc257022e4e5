package io.skep.raft;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * The faults of one simulated run. Each seed leaves out some kinds and stresses others, because a fixed distribution
 * hardly ever produces the same fault many times in a row.
 *
 * @param faults to draw from; a kind appears as often as its weight
 * @param pauseMillisMax between two faults
 * @param restartMillisMax between a crash and the restart
 * @param lossOneIn one message in so many is lost, and as many are duplicated
 * @param delayOneIn one message in so many is late
 * @param ambushOneIn one in so many votes, elections and membership changes is followed by a fault at once
 * @param paddingBytes added to snapshots, so that they have several chunks
 */
record FaultMix(
        List<Fault> faults,
        int pauseMillisMax,
        int restartMillisMax,
        int lossOneIn,
        int delayOneIn,
        int delayMillisMax,
        int ambushOneIn,
        int paddingBytes) {
    /** The kinds of fault. */
    enum Fault {
        CRASH,
        CRASH_IN_WRITE,
        CUT,
        ISOLATE,
        SPLIT,
        RECONNECT,
        STALL,
        SLOW_DISK,
        SLOW_ELECTION,
        FULL_DISK,
        MEMBERSHIP,
        TRANSFER,
        DISCONNECT,
        WIPE
    }

    static FaultMix draw(Random random) {
        List<Fault> faults = new ArrayList<>(List.of(Fault.RECONNECT, Fault.DISCONNECT));
        for (Fault fault : Fault.values()) {
            for (int weight = oneOf(random, 0, 0, 1, 1, 4); weight > 0; weight--) {
                faults.add(fault);
            }
        }
        return new FaultMix(
                faults,
                oneOf(random, 150, 400, 800),
                oneOf(random, 20, 500, 3000),
                oneOf(random, 6, 40, 1000),
                oneOf(random, 4, 30, 1000),
                oneOf(random, 100, 400, 2500),
                oneOf(random, 2, 6, 1000),
                random.nextInt(8) == 0 ? 2 * SnapshotFiles.CHUNK_BYTES : 0);
    }

    private static int oneOf(Random random, int... values) {
        return values[random.nextInt(values.length)];
    }
}
