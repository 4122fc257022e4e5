package io.skep.cli;

/**
 * One thing that {@code skep doctor} looked at.
 *
 * @param wayOut empty when there is nothing to do
 */
record Finding(Level level, String subject, String what, String wayOut) {
    /** How bad it is. */
    enum Level {
        /** As it should be. */
        OK,
        /** Skep runs, but without something or not for long. */
        WARN,
        /** It keeps Skep from running. */
        FAIL
    }

    static Finding ok(String subject, String what) {
        return new Finding(Level.OK, subject, what, "");
    }

    static Finding warn(String subject, String what, String wayOut) {
        return new Finding(Level.WARN, subject, what, wayOut);
    }

    static Finding fail(String subject, String what, String wayOut) {
        return new Finding(Level.FAIL, subject, what, wayOut);
    }

    @Override
    public String toString() {
        return "%-5s %-13s %s%s".formatted(level, subject, what, wayOut.isEmpty() ? "" : ": " + wayOut);
    }
}
