package io.skep.cli;

/**
 * The result of one {@code skep doctor} check.
 *
 * @param wayOut the suggested fix; empty if there is none
 */
record Finding(Level level, String subject, String what, String wayOut) {
    /** The severity of a finding. */
    enum Level {
        /** No problem. */
        OK,
        /** Skep runs, but lacks a feature or may fail later. */
        WARN,
        /** Skep cannot run. */
        FAIL
    }

    static Finding ok(String subject, String message) {
        return new Finding(Level.OK, subject, message, "");
    }

    static Finding warn(String subject, String message, String fix) {
        return new Finding(Level.WARN, subject, message, fix);
    }

    static Finding fail(String subject, String message, String fix) {
        return new Finding(Level.FAIL, subject, message, fix);
    }

    @Override
    public String toString() {
        return "%-5s %-13s %s%s".formatted(level, subject, what, wayOut.isEmpty() ? "" : ": " + wayOut);
    }
}
