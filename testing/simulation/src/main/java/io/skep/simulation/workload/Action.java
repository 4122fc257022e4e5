package io.skep.simulation.workload;

/**
 * An operation or fault in a plan.
 *
 * @param atNanos the virtual time
 * @param kind the type of operation or fault
 * @param seed determines target, size and duration, so that the action stays the same when others are removed
 */
public record Action(long atNanos, Kind kind, long seed) {
    /** The types of actions and their relative weights. The names are stored in plan files. */
    public enum Kind {
        CREATE_SERVICE(8),
        CREATE_DEMANDING_SERVICE(4),
        CREATE_JOB(3),
        CHANGE_NEEDS(6),
        RUN_JOB_AGAIN(1),
        UPDATE_SERVICE(8),
        SCALE_SERVICE(6),
        REMOVE_SERVICE(2),
        ROLL_BACK_SERVICE(2),
        SET_AVAILABILITY(4),
        LABEL_NODE(2),
        PROMOTE(2),
        DEMOTE(2),
        REMOVE_NODE(1),
        JOIN_NODE(2),
        CREATE_NETWORK(1),
        REMOVE_NETWORK(1),
        CREATE_SECRET(2),
        REMOVE_SECRET(1),
        CREATE_CONFIG(1),
        REMOVE_CONFIG(1),
        CHANGE_CLUSTER(1),
        READ(8),
        CHANGE_POLICIES(3),
        ATTACH(1),
        DETACH(1),
        REPEAT_REQUEST(2),
        /** At most once in a run: see {@link WorkloadMix#flood}. */
        FLOOD(0),
        /** Added separately to some runs: see {@link Plan}. */
        CHANGE_RULES(0),
        KILL(3, true),
        POWER_OFF(4, true),
        STAND_STILL(3, true),
        CUT(4, true),
        CUT_ONE_WAY(3, true),
        ISOLATE(4, true),
        BREAK_CONNECTIONS(4, true),
        SLOW_LINK(2, true),
        SLOW_DISK(2, true),
        CLOCK_JUMP(2, true),
        LOSE_OFFICE(8, true),
        HAND_OVER(2, true),
        PARTITION(2, true),
        RESTART_DAEMON(3, true),
        RESTART_MANAGERS(1, true),
        REBOOT(1, true),
        KILL_CONTAINER(3, true),
        /** Resets a node's connection while a task status report is in flight. Supplementary. */
        LOSE_REPORT(0, true),
        /** Advances all wall clocks by the key rotation period. Supplementary. */
        ROTATE_KEYS(0, true),
        /**
         * Isolates a node that runs a job task until it is marked down, so that the task completes late. Supplementary.
         */
        ISOLATE_JOB(0, true),
        /** Cuts the power of all nodes at once. This kind and the next two come with {@link StartWorkload}. */
        POWER_CUT(0, true),
        /** Sets the leader's clock off by seconds or years, and corrects it later. */
        WRONG_CLOCK(0, true),
        RUN_JOB(0),
        /** Sets the volume policy to pinned. This kind and the following ones come with the runs that have volumes. */
        PIN_VOLUMES(0),
        RELEASE_VOLUME(0),
        ADOPT_VOLUME(0),
        MOVE_VOLUME(0),
        CONFIGURE_BACKUPS(0),
        BACK_UP_VOLUME(0),
        RESTORE_VOLUME(0),
        /** Isolates a node that writes to a shared volume, or kills its daemon. Only runs with this kind have them. */
        LOSE_WRITER(0, true),
        /** These two replace other actions in some runs: see {@link ChangeWorkload}. */
        ROTATE_DATA(0),
        REBALANCE(0),
        /** Creates a service whose replicas are constrained to one node. */
        CROWD_NODE(0),
        /** Removes that constraint, which leaves several moves to the next rebalance. */
        RELEASE_CROWD(0),
        /** Makes a node's container runtime hang, and kills some of its containers meanwhile. Supplementary. */
        HANG_RUNTIME(0, true),
        /** Sets the clock of any node off by seconds or years, and corrects it later. Supplementary. */
        WRONG_NODE_CLOCK(0, true),
        /** Powers off the owner of a volume for long, preferably of one that has moved. In runs with volumes. */
        LOSE_OWNER(0, true),
        /** Gives a service another volume or version, preferably while one of its volumes moves. Likewise. */
        UPDATE_VOLUME_USER(0);

        private final int weight;
        private final boolean fault;

        Kind(int weight) {
            this(weight, false);
        }

        Kind(int weight, boolean fault) {
            this.weight = weight;
            this.fault = fault;
        }

        int weight() {
            return weight;
        }

        /**
         * Returns whether {@link Plan} adds this kind outside the {@link WorkloadMix}, so that recorded plans keep
         * their mix.
         */
        boolean isSupplementary() {
            return compareTo(LOSE_REPORT) >= 0;
        }

        public boolean isFault() {
            return fault;
        }
    }
}
