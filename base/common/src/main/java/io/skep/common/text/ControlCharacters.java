package io.skep.common.text;

import java.util.HexFormat;

/**
 * Escapes characters that can control a terminal or reorder the text around them: C0 and C1 controls, DEL, line and
 * paragraph separators, and Unicode's bidirectional controls.
 *
 * <p>Each becomes a backslash, {@code u} and four hexadecimal digits. That is also its JSON escape, so compact JSON
 * keeps its value. The dashboard has the same rule in {@code lib/format.js}.
 */
public final class ControlCharacters {
    private ControlCharacters() {}

    /** Escapes a single value, such as a name: the result is one line. */
    public static String escape(String text) {
        return escape(text, false);
    }

    /** Escapes formatted output, whose newlines and tabs are kept. */
    public static String escapeLines(String text) {
        return escape(text, true);
    }

    private static String escape(String text, boolean keepLayout) {
        StringBuilder escaped = new StringBuilder(text.length());
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (isControl(c) && !(keepLayout && (c == '\n' || c == '\t'))) {
                escaped.append("\\u").append(HexFormat.of().toHexDigits(c));
            } else {
                escaped.append(c);
            }
        }
        return escaped.toString();
    }

    /** Returns whether {@link #escape} replaces a character. */
    public static boolean isControl(int c) {
        return Character.isISOControl(c)
                || c == 0x061c
                || c == 0x200e
                || c == 0x200f
                || (c >= 0x2028 && c <= 0x202e)
                || (c >= 0x2066 && c <= 0x2069);
    }
}
