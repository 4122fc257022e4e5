package io.skep.common.volume;

/** The TCP ports on which the two nodes of a replicated volume connect. Each volume has its own. */
public final class ReplicaPorts {
    public static final int FIRST = 7800;
    public static final int COUNT = 100;
    public static final int LAST = FIRST + COUNT - 1;
    /** The UDP port on which the standby of a periodic copy grants leases. */
    public static final int LEASE = FIRST;

    private ReplicaPorts() {}

    public static int of(int number) {
        return FIRST + number;
    }
}
