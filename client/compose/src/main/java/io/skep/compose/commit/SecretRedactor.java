package io.skep.compose.commit;

import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Hides known secret values in a log. Parsers unquote, split and shorten values before they quote them in an error, so
 * the pieces of a value are hidden too. Thread-safe.
 */
final class SecretRedactor {
    /** Hiding a shorter piece would reveal it, and make the log unreadable. */
    private static final int PIECE_LENGTH_MIN = 4;

    /** A longer piece is recognized by any part of this length that starts at a multiple of it, and by its end. */
    private static final int PIECE_LENGTH_MAX = 16;

    private static final Pattern SEPARATORS = Pattern.compile("[\\s\\p{Cntrl}\"'\\\\$={}:@,]++");
    private static final Pattern VARIABLE = Pattern.compile("\\$\\{?(\\w++)");

    private final Set<String> pieces = new HashSet<>();

    synchronized void add(String value) {
        value.lines().map(line -> line.strip().replaceAll("^[\"']|[\"']$", "")).forEach(this::addPiece);
        SEPARATORS.splitAsStream(value).forEach(this::addPiece);
        VARIABLE.matcher(value).results().forEach(name -> addPiece(name.group(1)));
    }

    /** Adds the values of a file of variables, which need not be valid. */
    void addVariables(String file) {
        file.lines()
                .filter(line -> !line.stripLeading().startsWith("#"))
                .forEach(line -> add(line.replaceFirst("^\\s*+(export\\s++)?[\\w.-]++\\s*+[=:](?!=*$)", "")));
    }

    private void addPiece(String piece) {
        if (piece.length() >= PIECE_LENGTH_MIN) {
            for (int start = 0; start < piece.length(); start += PIECE_LENGTH_MAX) {
                int end = Math.min(piece.length(), start + PIECE_LENGTH_MAX);
                pieces.add(piece.substring(Math.max(0, end - PIECE_LENGTH_MAX), end));
            }
        }
    }

    synchronized String redact(String text) {
        StringBuilder result = new StringBuilder();
        int hiddenEnd = -1;
        for (int start = 0; start < text.length(); start++) {
            for (int end = start + PIECE_LENGTH_MIN; end <= Math.min(text.length(), start + PIECE_LENGTH_MAX); end++) {
                if (end > hiddenEnd && pieces.contains(text.substring(start, end))) {
                    result.append(start > hiddenEnd ? "(hidden)" : "");
                    hiddenEnd = end;
                }
            }
            if (start >= hiddenEnd) {
                result.append(text.charAt(start));
            }
        }
        return result.toString();
    }
}
