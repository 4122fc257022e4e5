package io.skep.compose.file;

import io.skep.certs.TextDecoder;
import io.skep.yaml.YamlException;
import io.skep.yaml.YamlPosition;
import java.nio.charset.CharacterCodingException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Parses a file of variables in the syntax of Compose's {@code .env}. Messages never quote a value. */
final class DotEnv {
    private static final Pattern NAME =
            Pattern.compile("(?:export[ \\t]++)?([\\p{L}\\p{N}_.\\[\\]-]++)[ \\t]*+(?:([=:])[ \\t]*+|(?=\\n))");
    private static final Pattern OCTAL = Pattern.compile("[0-3][0-7]{2}");
    private static final String ESCAPES = "abfnrtv\\";
    private static final String ESCAPED = "\u0007\b\f\n\r\t\u000b\\";

    private final String file;
    private final String text;
    private final Function<String, @Nullable String> outer;
    private final Diagnostics diagnostics;
    private final LoadBudget budget;
    private final Map<String, String> variables = new LinkedHashMap<>();
    private int at;
    private int line = 1;

    /** @param outer the variables that take precedence over the file's own during interpolation */
    DotEnv(ComposeSource source, Function<String, @Nullable String> outer, Diagnostics diagnostics, LoadBudget budget)
            throws YamlException {
        this.file = source.name();
        this.outer = outer;
        this.diagnostics = diagnostics;
        this.budget = budget;
        this.text = decode(source.content()).replace("\r\n", "\n").replace('\r', '\n') + "\n";
    }

    private String decode(byte[] content) throws YamlException {
        if (content.length > ComposeSource.BYTES_MAX) {
            throw position().error("the file exceeds the limit of 1 MiB");
        }
        try {
            String decoded = TextDecoder.decode(content);
            if (decoded.indexOf('\0') >= 0) {
                throw position().error("the file is binary, or UTF-16 without a byte order mark; save it as UTF-8");
            }
            return decoded;
        } catch (CharacterCodingException e) {
            throw position().error("the file is neither UTF-8 nor UTF-16 with a byte order mark; save it as UTF-8");
        }
    }

    /** @param raw whether values are taken as they are, without quotes, comments and variables */
    Map<String, String> parse(boolean raw) throws YamlException {
        Matcher name = NAME.matcher(text);
        while (at < text.length()) {
            if (Character.isWhitespace(text.charAt(at))) {
                next();
            } else if (text.charAt(at) == '#') {
                at = text.indexOf('\n', at);
            } else if (name.region(at, text.length()).lookingAt()) {
                boolean assigned = name.group(2) != null;
                at = raw && assigned ? name.end(2) : name.end();
                String value = !assigned ? outer.apply(name.group(1)) : raw ? restOfLine() : value();
                if (value != null) {
                    budget.spend(position(), value.length());
                    variables.put(name.group(1), value);
                }
            } else {
                throw position().error("expected NAME=VALUE, with only letters, digits and _.-[] in the name");
            }
        }
        return variables;
    }

    private String value() throws YamlException {
        YamlPosition start = position();
        char quote = text.charAt(at);
        if (quote != '"' && quote != '\'') {
            String rest = restOfLine();
            int comment = rest.indexOf(" #");
            return expand(start, (comment < 0 ? rest : rest.substring(0, comment)).stripTrailing());
        }
        next();
        StringBuilder value = new StringBuilder();
        while (at < text.length() - 1) {
            char c = next();
            if (c == quote) {
                return quote == '"' ? expand(start, value.toString()) : value.toString();
            }
            if (c == '\\' && quote == '"' && text.charAt(at) == '0') {
                value.append(octal());
            } else {
                value.append(c == '\\' ? escaped(quote, next()) : String.valueOf(c));
            }
        }
        throw start.error("the value has no closing quote");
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

    private String expand(YamlPosition start, String value) throws YamlException {
        try {
            return Interpolation.expand(
                    value,
                    name -> {
                        String found = outer.apply(name);
                        return found != null ? found : variables.get(name);
                    },
                    name -> diagnostics.add(Diagnostic.Severity.NOTE, start, "", Interpolation.unsetMessage(name)));
        } catch (IllegalArgumentException e) {
            throw start.error(String.valueOf(e.getMessage()));
        }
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

    private YamlPosition position() {
        return new YamlPosition(file, line);
    }
}
