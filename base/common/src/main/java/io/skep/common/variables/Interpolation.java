package io.skep.common.variables;

import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Replaces {@code $NAME}, {@code ${NAME}} and {@code $$}, and the forms with the operators {@code -}, {@code +} and
 * {@code ?}. A colon before the operator treats an empty variable as unset. The values of variables are not expanded
 * again.
 */
public final class Interpolation {
    public static final int LENGTH_MAX = 1 << 20;
    public static final int DEPTH_MAX = 16;

    private final Function<String, @Nullable String> variables;
    private final Consumer<String> unset;
    private final StringBuilder result = new StringBuilder();

    private Interpolation(Function<String, @Nullable String> variables, Consumer<String> unset) {
        this.variables = variables;
        this.unset = unset;
    }

    /**
     * Expands a text.
     *
     * @param unset gets the name of each variable that has no value and no default
     * @throws IllegalArgumentException for invalid syntax, a missing required variable, or an exceeded limit
     */
    public static String expand(String text, Function<String, @Nullable String> variables, Consumer<String> unset) {
        if (text.indexOf('$') < 0) {
            return text;
        }
        Interpolation interpolation = new Interpolation(variables, unset);
        interpolation.append(text, 0);
        return interpolation.result.toString();
    }

    /** Returns the variables that a text refers to, also in defaults that may not apply. */
    public static Set<String> names(String text) {
        Set<String> names = new HashSet<>();
        int at = text.indexOf('$');
        while (at >= 0) {
            int start = text.startsWith("${", at) ? at + 2 : at + 1;
            int end = nameEnd(text, start);
            if (end > start) {
                names.add(text.substring(start, end));
            }
            at = text.indexOf('$', text.startsWith("$$", at) ? at + 2 : end);
        }
        return names;
    }

    public static String unsetMessage(String name) {
        return "the variable " + name + " is not set, and reads as empty; for a literal dollar sign, write $$";
    }

    private void append(String text, int depth) {
        if (depth > DEPTH_MAX) {
            throw new IllegalArgumentException("variables are nested deeper than " + DEPTH_MAX + " levels");
        }
        int at = 0;
        while (at < text.length()) {
            if (text.startsWith("${", at)) {
                int end = closingBrace(text, at + 2);
                appendBraced(text.substring(at + 2, end), depth);
                at = end + 1;
            } else if (text.charAt(at) == '$' && nameEnd(text, at + 1) > at + 1) {
                int end = nameEnd(text, at + 1);
                appendVariable(text.substring(at + 1, end));
                at = end;
            } else {
                result.append(text.charAt(at));
                at += text.startsWith("$$", at) ? 2 : 1;
            }
            if (result.length() > LENGTH_MAX) {
                throw new IllegalArgumentException("with its variables, the value exceeds the limit of 1 MiB");
            }
        }
    }

    private void appendBraced(String expression, int depth) {
        int end = nameEnd(expression, 0);
        String name = expression.substring(0, end);
        if (end > 0 && end == expression.length()) {
            appendVariable(name);
            return;
        }
        boolean colon = expression.startsWith(":", end);
        int operator = colon ? end + 1 : end;
        if (end == 0 || operator == expression.length() || "-+?".indexOf(expression.charAt(operator)) < 0) {
            throw invalid();
        }
        String operand = expression.substring(operator + 1);
        String value = variables.apply(name);
        boolean set = value != null && !(colon && value.isEmpty());
        char kind = expression.charAt(operator);
        if (kind == '+') {
            append(set ? operand : "", depth + 1);
        } else if (set) {
            result.append(value);
        } else if (kind == '-') {
            append(operand, depth + 1);
        } else {
            result.setLength(0);
            append(operand, depth + 1);
            throw new IllegalArgumentException(
                    "the required variable " + name + " has no value" + (result.isEmpty() ? "" : ": " + result));
        }
    }

    private void appendVariable(String name) {
        String value = variables.apply(name);
        if (value == null) {
            unset.accept(name);
        } else {
            result.append(value);
        }
    }

    /**
     * Finds the matching brace; braces in a default value nest. If they are unbalanced, uses the last one, as Compose
     * does.
     */
    private static int closingBrace(String text, int from) {
        int open = 1;
        for (int at = from; at < text.length(); at++) {
            open += text.charAt(at) == '{' ? 1 : text.charAt(at) == '}' ? -1 : 0;
            if (open == 0) {
                return at;
            }
        }
        int last = text.lastIndexOf('}');
        if (last < from) {
            throw invalid();
        }
        return last;
    }

    private static int nameEnd(String text, int from) {
        int at = from;
        while (at < text.length()) {
            char c = text.charAt(at);
            if (!(c == '_' || (c < 128 && (at == from ? Character.isLetter(c) : Character.isLetterOrDigit(c))))) {
                break;
            }
            at++;
        }
        return at;
    }

    /** The message omits the text, which may be a password. */
    private static IllegalArgumentException invalid() {
        return new IllegalArgumentException("invalid variable: expected ${NAME}, ${NAME:-DEFAULT}, ${NAME:+OTHER} or"
                + " ${NAME:?ERROR}; for a literal dollar sign, write $$");
    }
}
