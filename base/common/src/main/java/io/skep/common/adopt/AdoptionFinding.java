package io.skep.common.adopt;

import io.skep.common.ControlCharacters;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** One line of what a manager host reports to {@code skep cluster adopt}. */
public record AdoptionFinding(Severity severity, String text) {
    /** How a finding affects the adoption. */
    public enum Severity {
        /** The adoption does not start. */
        BLOCKER,
        /** The adoption continues, but omits something. */
        WARNING,
        NOTE;

        private String prefix() {
            return name().toLowerCase(Locale.ROOT) + ": ";
        }
    }

    public static AdoptionFinding blocker(String text) {
        return new AdoptionFinding(Severity.BLOCKER, text);
    }

    public static AdoptionFinding warning(String text) {
        return new AdoptionFinding(Severity.WARNING, text);
    }

    public static AdoptionFinding note(String text) {
        return new AdoptionFinding(Severity.NOTE, text);
    }

    /** Reads the result of {@link #line}; returns null for any other line. */
    public static @Nullable AdoptionFinding parse(String line) {
        for (Severity severity : Severity.values()) {
            if (line.startsWith(severity.prefix())) {
                return new AdoptionFinding(
                        severity, line.substring(severity.prefix().length()));
            }
        }
        return null;
    }

    /** Returns the finding as one printable line. */
    public String line() {
        return severity.prefix() + ControlCharacters.escape(text.replaceAll("\\s+", " "));
    }
}
