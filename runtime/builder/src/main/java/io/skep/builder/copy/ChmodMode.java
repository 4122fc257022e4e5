package io.skep.builder.copy;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A parsed {@code --chmod} value: octal ({@code 640}) or symbolic ({@code u+x,go-w}). */
final class ChmodMode {
    private static final Pattern CLAUSE = Pattern.compile("([ugoa]*)((?:[-+=][rwxXst]*)+)");
    private static final Pattern CHANGE = Pattern.compile("([-+=])([rwxXst]*)");

    private record Change(int classMask, char operator, String permissions) {}

    private final int number;
    private final List<Change> changes = new ArrayList<>();

    /**
     * Parses a mode.
     *
     * @throws IllegalArgumentException if it is invalid
     */
    ChmodMode(String text) {
        if (text.matches("[0-7]{1,5}")) {
            number = Integer.parseInt(text, 8) & 07777;
            return;
        }
        number = -1;
        for (String clause : text.split(",", -1)) {
            Matcher matcher = CLAUSE.matcher(clause);
            if (!matcher.matches()) {
                throw new IllegalArgumentException("invalid chmod parameter: '" + text
                        + "'. it should be octal string and between 0 and 07777, or a symbolic mode");
            }
            Matcher change = CHANGE.matcher(matcher.group(2));
            while (change.find()) {
                changes.add(
                        new Change(classMask(matcher.group(1)), change.group(1).charAt(0), change.group(2)));
            }
        }
    }

    private static int classMask(String letters) {
        if (letters.isEmpty() || letters.indexOf('a') >= 0) {
            return 0777;
        }
        return (letters.indexOf('u') >= 0 ? 0700 : 0)
                | (letters.indexOf('g') >= 0 ? 070 : 0)
                | (letters.indexOf('o') >= 0 ? 07 : 0);
    }

    /** Returns whether the mode is absolute, and so independent of a file's current mode. */
    boolean isOctal() {
        return number >= 0;
    }

    /** Applies this mode to a file's current mode. */
    int apply(int before, boolean isDirectory) {
        if (isOctal()) {
            return number;
        }
        int mode = before & 07777;
        for (Change change : changes) {
            int bits = bits(change, mode, isDirectory);
            mode = switch (change.operator()) {
                case '+' -> mode | bits;
                case '-' -> mode & ~bits;
                default -> (mode & ~change.classMask()) | bits;
            };
        }
        return mode;
    }

    private static int bits(Change change, int mode, boolean isDirectory) {
        int bits = 0;
        for (char right : change.permissions().toCharArray()) {
            bits |= switch (right) {
                case 'r' -> 0444 & change.classMask();
                case 'w' -> 0222 & change.classMask();
                case 'x' -> 0111 & change.classMask();
                case 'X' -> isDirectory || (mode & 0111) != 0 ? 0111 & change.classMask() : 0;
                case 's' ->
                    ((change.classMask() & 0700) != 0 ? 04000 : 0) | ((change.classMask() & 070) != 0 ? 02000 : 0);
                default -> 01000;
            };
        }
        return bits;
    }
}
