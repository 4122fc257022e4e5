package io.skep.common.json;

import com.google.gson.stream.JsonReader;
import java.io.EOFException;
import java.io.IOException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A syntax error and its place. Gson's own messages address programmers, so they are reworded. */
public final class InvalidJsonException extends IOException {
    private static final Pattern PLACE = Pattern.compile(" at line (\\d+) column (\\d+) ");

    private final int offset;
    private final String problem;

    private InvalidJsonException(String message, int offset, String problem) {
        super(message);
        this.offset = offset;
        this.problem = problem;
    }

    static InvalidJsonException of(String text, JsonReader reader, Exception cause) {
        String problem = switch (PLACE.split(String.valueOf(cause.getMessage()), 2)[0]) {
            case String _ when cause instanceof NumberFormatException -> "the number is too large";
            case "End of input" -> "the document is incomplete";
            case "Expected name" -> "expected a key in double quotes";
            case "Expected ':'" -> "expected ':' after the key";
            case "Unterminated object" -> "expected '}' or a comma";
            case "Unterminated array" -> "expected ']' or a comma";
            case String said
            when said.startsWith("Nesting") -> "nesting exceeds " + reader.getNestingLimit() + " levels";
            case String said when said.matches("Unterminated string|Unescaped.*") -> "unterminated string";
            case String said when said.contains(" escape") -> "invalid escape sequence; write a backslash as \\\\";
            default -> "expected a value or key, with text in double quotes and no comments";
        };
        int offset = cause instanceof EOFException ? text.length() : offset(text, reader);
        return new InvalidJsonException("invalid JSON at character " + (offset + 1) + ": " + problem, offset, problem);
    }

    static InvalidJsonException trailingContent(String text, JsonReader reader) {
        String problem = "unexpected content after JSON";
        return new InvalidJsonException(problem, offset(text, reader), problem);
    }

    private static int offset(String text, JsonReader reader) {
        Matcher place = PLACE.matcher(reader.toString());
        if (!place.find()) {
            return 0;
        }
        int offset = 0;
        for (int line = Integer.parseInt(place.group(1)); line > 1; line--) {
            offset = text.indexOf('\n', offset) + 1;
        }
        offset = Math.min(text.length(), offset + Integer.parseInt(place.group(2)) - 1);
        // The reader stops before a word that it rejects, and after any other character.
        return offset == 0 || " \t\r\n:,[".indexOf(text.charAt(offset - 1)) >= 0 ? offset : offset - 1;
    }

    /** Returns the index of the character at fault, or the length of a text that ends too early. */
    public int offset() {
        return offset;
    }

    /** Returns the cause, without the place. */
    public String problem() {
        return problem;
    }
}
