package io.skep.yaml;

import io.skep.common.text.ControlCharacters;
import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Writes maps, lists, strings, numbers, booleans and null in YAML's block style. */
public final class YamlWriter {
    /** Text that parsers of both YAML 1.1 and 1.2 read as a string when it is not quoted. */
    private static final Pattern PLAIN =
            Pattern.compile("(?!(?i:null|true|false|yes|no|on|off|y|n)$)(?:[A-Za-z_/]|\\.\\.?/)[\\w./@=+:-]*(?<!:)");

    private final StringBuilder text = new StringBuilder();

    private YamlWriter() {}

    /** Returns a document with the keys in the order of the maps. */
    public static String write(Map<?, ?> document) {
        if (document.isEmpty()) {
            return "{}\n";
        }
        YamlWriter writer = new YamlWriter();
        writer.mapping(document, "", "");
        return writer.text.toString();
    }

    private void mapping(Map<?, ?> mapping, String firstIndent, String indent) {
        String start = firstIndent;
        for (Map.Entry<?, ?> member : mapping.entrySet()) {
            text.append(start).append(scalar(String.valueOf(member.getKey()))).append(':');
            value(member.getValue(), indent + "  ");
            start = indent;
        }
    }

    private void value(@Nullable Object value, String indent) {
        switch (value) {
            case Map<?, ?> mapping
            when !mapping.isEmpty() -> {
                text.append('\n');
                mapping(mapping, indent, indent);
            }
            case List<?> list
            when !list.isEmpty() -> {
                text.append('\n');
                for (Object item : list) {
                    text.append(indent).append('-');
                    if (item instanceof Map<?, ?> mapping && !mapping.isEmpty()) {
                        mapping(mapping, " ", indent + "  ");
                    } else {
                        value(item, indent + "  ");
                    }
                }
            }
            case null, default -> text.append(' ').append(scalar(value)).append('\n');
        }
    }

    private static String scalar(@Nullable Object value) {
        return switch (value) {
            case Map<?, ?> _ -> "{}";
            case List<?> _ -> "[]";
            case String string -> PLAIN.matcher(string).matches() ? string : quoted(string);
            case BigDecimal number -> number.toPlainString();
            case null, default -> String.valueOf(value);
        };
    }

    private static String quoted(String string) {
        StringBuilder quoted = new StringBuilder("\"");
        string.codePoints().forEach(c -> {
            if (c == '"' || c == '\\') {
                quoted.append('\\').appendCodePoint(c);
            } else if (c == '\n') {
                quoted.append("\\n");
            } else if (ControlCharacters.isControl(c) || isUnprintable(c)) {
                quoted.append("\\u%04x".formatted(c));
            } else {
                quoted.appendCodePoint(c);
            }
        });
        return quoted.append('"').toString();
    }

    private static boolean isUnprintable(int c) {
        return c == 0xfeff || c == 0xfffe || c == 0xffff || Character.getType(c) == Character.SURROGATE;
    }
}
