package io.skep.cli.doctor;

/**
 * The result of one {@code skep doctor} check.
 *
 * @param fix the suggested fix; empty if there is none
 */
public record DoctorFinding(Level level, String subject, String message, String fix) {
    /** The severity of a finding. */
    public enum Level {
        /** No problem. */
        OK,
        /** Skep runs, but lacks a feature or may fail later. */
        WARN,
        /** Skep cannot run. */
        FAIL
    }

    public static DoctorFinding ok(String subject, String message) {
        return new DoctorFinding(Level.OK, subject, message, "");
    }

    public static DoctorFinding warn(String subject, String message, String fix) {
        return new DoctorFinding(Level.WARN, subject, message, fix);
    }

    static DoctorFinding fail(String subject, String message, String fix) {
        return new DoctorFinding(Level.FAIL, subject, message, fix);
    }

    @Override
    public String toString() {
        return "%-5s %-13s %s%s".formatted(level, subject, message, fix.isEmpty() ? "" : ": " + fix);
    }
}
