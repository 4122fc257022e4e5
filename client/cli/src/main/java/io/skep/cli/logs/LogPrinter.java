package io.skep.cli.logs;

import io.skep.common.ControlCharacters;
import io.skep.common.JsonView;
import java.io.PrintWriter;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Prints log lines after the names of their tasks. Colors are the only escape sequences that reach a terminal. */
final class LogPrinter {
    private static final Pattern COLOR = Pattern.compile("\u001b\\[[0-9;:]*m");
    private static final String RESET = "\u001b[0m";
    private static final List<Integer> PREFIX_COLORS = List.of(36, 33, 32, 35, 34, 96, 93, 92, 95, 94);

    private final PrintWriter out;
    private final String stackPrefix;
    private final boolean prefixes;
    private final boolean timestamps;
    private final boolean color;
    private final Map<String, Integer> colors = new HashMap<>();
    private int width;

    /** The task and stream whose last line has not ended, because long lines arrive in fragments. */
    private @Nullable String unfinished;

    LogPrinter(PrintWriter out, @Nullable String stack, boolean prefixes, boolean timestamps, boolean color) {
        this.out = out;
        this.stackPrefix = stack == null ? "" : stack + "_";
        this.prefixes = prefixes;
        this.timestamps = timestamps;
        this.color = color;
    }

    /** Makes room for these names. */
    void align(List<String> sources) {
        sources.forEach(source -> width = Math.max(width, shortName(source).length()));
    }

    private String shortName(String source) {
        return ControlCharacters.escape(
                source.startsWith(stackPrefix) ? source.substring(stackPrefix.length()) : source);
    }

    void print(JsonView line) {
        String origin = line.text("TaskID") + line.text("Stream");
        if (!origin.equals(unfinished)) {
            endLine();
            out.print((prefixes ? prefix(line.text("Source")) : "")
                    + (timestamps ? ControlCharacters.escape(line.text("Time")) + " " : ""));
        }
        String text = line.text("Text");
        int ending = text.endsWith("\r\n") ? 2 : text.endsWith("\n") ? 1 : 0;
        out.print(printable(text.substring(0, text.length() - ending), color));
        unfinished = origin;
        if (ending > 0) {
            endLine();
        }
    }

    private String prefix(String source) {
        String name = shortName(source);
        width = Math.max(width, name.length());
        String prefix = name + " ".repeat(width - name.length()) + " | ";
        colors.putIfAbsent(source, PREFIX_COLORS.get(colors.size() % PREFIX_COLORS.size()));
        return color ? "\u001b[" + colors.get(source) + "m" + prefix + RESET : prefix;
    }

    /** Escapes control characters, and keeps or removes colors. */
    static String printable(String text, boolean color) {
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

    void endLine() {
        if (unfinished != null) {
            out.println();
            unfinished = null;
        }
    }
}
