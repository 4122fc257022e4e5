package io.skep.cli.command;

import io.skep.common.text.ControlCharacters;
import java.util.regex.Pattern;

/** Makes a container's output safe for a terminal. */
public final class LogText {
    private static final Pattern COLOR = Pattern.compile("\u001b\\[[0-9;:]*m");
    public static final String RESET = "\u001b[0m";

    private LogText() {}

    /** Escapes control characters, and keeps or removes colors. */
    public static String printable(String text, boolean color) {
        if (text.indexOf('\u001b') < 0) {
            return ControlCharacters.escapeLines(text);
        }
        StringBuilder result = new StringBuilder();
        String[] parts = COLOR.splitWithDelimiters(text, -1);
        for (int i = 0; i < parts.length; i++) {
            result.append(i % 2 == 0 ? ControlCharacters.escapeLines(parts[i]) : color ? parts[i] : "");
        }
        return color ? result + RESET : result.toString();
    }
}
