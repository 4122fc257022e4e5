package io.skep.e2e.torture;

import org.jspecify.annotations.Nullable;

/**
 * One client operation on a register, with its outcome. A register is a named cluster object that is either absent or
 * holds a value. Each value is written by exactly one operation and starts with the <em>incarnation</em>: the part
 * before the first dot, which all values of an object share from its creation to its removal.
 *
 * @param client the client number
 * @param manager the number of the manager that received the request
 * @param expected the value that a swap replaces, or the incarnation that a removal targets; otherwise empty
 * @param value the value written by a create or swap, or returned by a read; empty if the register is absent
 * @param version the version returned by a read; otherwise 0
 * @param begin the invocation time, in nanoseconds on a clock shared by the whole history
 * @param end the response time; meaningless if the outcome is unknown
 */
record RegisterOperation(
        int client,
        int manager,
        Action action,
        String expected,
        String value,
        long version,
        long begin,
        long end,
        Outcome outcome) {
    static final String ABSENT = "";

    /** The type of an operation. */
    enum Action {
        CREATE,
        READ,
        SWAP,
        REMOVE
    }

    /** The outcome of an operation as the client observed it. */
    enum Outcome {
        /** The operation took effect. */
        DONE,
        /** The operation was rejected because the register exists already, has another value, or is absent. */
        REFUSED,
        /** It may have happened, may happen at any later time, or never. */
        UNKNOWN
    }

    static String incarnation(String value) {
        int dot = value.indexOf('.');
        return dot < 0 ? value : value.substring(0, dot);
    }

    /**
     * Returns the register's state after this operation, or null if its outcome is impossible in the given state. An
     * operation with an unknown outcome is treated as having taken effect.
     */
    @Nullable
    String apply(String state) {
        boolean holds = switch (action) {
            case CREATE -> state.isEmpty();
            case READ -> state.equals(value);
            case SWAP -> state.equals(expected);
            case REMOVE -> !state.isEmpty() && incarnation(state).equals(expected);
        };
        boolean refused = outcome == Outcome.REFUSED;
        if (holds == refused) {
            return null;
        }
        return switch (action) {
            case READ -> state;
            case CREATE, SWAP -> refused ? state : value;
            case REMOVE -> refused ? state : ABSENT;
        };
    }

    /** Returns a line of a history: start and end in microseconds, client, manager, operation and outcome. */
    @Override
    public String toString() {
        String asked = switch (action) {
            case CREATE -> "create " + value;
            case READ -> "read " + (value.isEmpty() ? "nothing" : value + " version " + version);
            case SWAP -> "swap " + expected + " for " + value;
            case REMOVE -> "remove " + expected;
        };
        return "%10d %10s  client %d at manager %d  %s  %s"
                .formatted(
                        begin / 1000,
                        outcome == Outcome.UNKNOWN ? "-" : String.valueOf(end / 1000),
                        client,
                        manager,
                        outcome,
                        asked);
    }
}
