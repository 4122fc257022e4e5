package io.skep.common.variables;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Splits a file in the syntax of Compose's {@code .env} into statements. Messages never quote a value. */
public final class DotEnvParser {
    private static final Pattern NAME =
            Pattern.compile("(?:export[ \\t]++)?([\\p{L}\\p{N}_.\\[\\]-]++)[ \\t]*+(?:([=:])[ \\t]*+|(?=\\n))");
    private static final Pattern OCTAL = Pattern.compile("[0-3][0-7]{2}");
    private static final String ESCAPES = "abfnrtv\\";
    private static final String ESCAPED = "\u0007\b\f\n\r\t\u000b\\";
    private static final Pattern LINE_END = Pattern.compile("[ \\t]*+(?:#[^\\n]*+)?\\n");

    /**
     * A variable, a comment or an empty line.
     *
     * @param text as written, with one line end
     * @param name empty unless it is a variable
     * @param value without quotes and escapes; null if there is only a name
     * @param expands whether the variables in the value are replaced
     */
    public record Statement(
            int line, String text, String name, @Nullable String value, boolean expands) {}

    /** An invalid statement. */
    public static final class SyntaxException extends Exception {
        private static final long serialVersionUID = 1;

        private final int line;

        SyntaxException(int line, String message) {
            super(message);
            this.line = line;
        }

        public int line() {
            return line;
        }
    }

    private final String text;
    private final boolean raw;
    private int at;
    private int line = 1;

    private DotEnvParser(String text, boolean raw) {
        String lines = text.replace("\r\n", "\n").replace('\r', '\n');
        this.text = lines.isEmpty() || lines.endsWith("\n") ? lines : lines + "\n";
        this.raw = raw;
    }

    /**
     * Parses a file.
     *
     * @param raw whether values are taken as they are, without quotes, comments and variables
     */
    public static List<Statement> parse(String text, boolean raw) throws SyntaxException {
        DotEnvParser parser = new DotEnvParser(text, raw);
        List<Statement> statements = new ArrayList<>();
        while (parser.at < parser.text.length()) {
            statements.add(parser.statement());
        }
        return statements;
    }

    private Statement statement() throws SyntaxException {
        int start = at;
        int first = line;
        while (text.charAt(at) != '\n' && Character.isWhitespace(text.charAt(at))) {
            at++;
        }
        if (skipLineEnd()) {
            return new Statement(first, text.substring(start, at), "", null, false);
        }
        Matcher name = NAME.matcher(text).region(at, text.length());
        if (!name.lookingAt()) {
            throw new SyntaxException(line, "expected NAME=VALUE, with only letters, digits and _.-[] in the name");
        }
        boolean assigned = name.group(2) != null;
        at = raw && assigned ? name.end(2) : name.end();
        char quote = text.charAt(at);
        String value = !assigned ? null : raw ? restOfLine() : quote == '"' || quote == '\'' ? quoted() : unquoted();
        // Another variable may follow a closing quote.
        String added = skipLineEnd() ? "" : "\n";
        return new Statement(first, text.substring(start, at) + added, name.group(1), value, !raw && quote != '\'');
    }

    private boolean skipLineEnd() {
        Matcher end = LINE_END.matcher(text).region(at, text.length());
        if (!end.lookingAt()) {
            return false;
        }
        at = end.end();
        line++;
        return true;
    }

    private String unquoted() {
        String rest = restOfLine();
        int comment = rest.indexOf(" #");
        return (comment < 0 ? rest : rest.substring(0, comment)).stripTrailing();
    }

    private String quoted() throws SyntaxException {
        int first = line;
        char quote = next();
        StringBuilder value = new StringBuilder();
        while (at < text.length() - 1) {
            char c = next();
            if (c == quote) {
                return value.toString();
            }
            if (c == '\\' && quote == '"' && text.charAt(at) == '0') {
                value.append(octal());
            } else {
                value.append(c == '\\' ? escaped(quote, next()) : String.valueOf(c));
            }
        }
        throw new SyntaxException(first, "the value has no closing quote");
    }

    /** Reads the rest of {@code \0NNN}. Like Compose, drops the zero if no valid octal digits follow. */
    private String octal() {
        at++;
        Matcher digits = OCTAL.matcher(text).region(at, text.length());
        if (!digits.lookingAt()) {
            return "\\";
        }
        at = digits.end();
        return Character.toString(Integer.parseInt(digits.group(), 8));
    }

    private static String escaped(char quote, char c) {
        if (c == quote) {
            return String.valueOf(c);
        }
        if (quote == '"' && ESCAPES.indexOf(c) >= 0) {
            return String.valueOf(ESCAPED.charAt(ESCAPES.indexOf(c)));
        }
        return quote == '"' && c == '$' ? "$$" : "\\" + c;
    }

    private String restOfLine() {
        int start = at;
        at = text.indexOf('\n', at);
        return text.substring(start, at);
    }

    private char next() {
        char c = text.charAt(at++);
        line += c == '\n' ? 1 : 0;
        return c;
    }
}
