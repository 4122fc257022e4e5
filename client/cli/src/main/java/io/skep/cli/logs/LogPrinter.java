package io.skep.cli.logs;

import io.skep.apitypes.log.LogSearchEntry;
import io.skep.cli.command.LogText;
import io.skep.common.text.ControlCharacters;
import java.io.PrintWriter;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Prints log lines after the names of their tasks. Colors are the only escape sequences that reach a terminal. */
final class LogPrinter {
    private static final List<Integer> PREFIX_COLORS = List.of(36, 33, 32, 35, 34, 96, 93, 92, 95, 94);

    private final PrintWriter out;
    private final UnaryOperator<String> names;
    private final boolean prefixes;
    private final boolean timestamps;
    private final boolean color;
    private final Map<String, Integer> colors = new HashMap<>();
    private int width;

    /** The task and stream whose last line has not ended, because long lines arrive in fragments. */
    private @Nullable String unfinished;

    /** @param names gives the name to print for a source */
    LogPrinter(PrintWriter out, UnaryOperator<String> names, boolean prefixes, boolean timestamps, boolean color) {
        this.out = out;
        this.names = names;
        this.prefixes = prefixes;
        this.timestamps = timestamps;
        this.color = color;
    }

    /** Widens the name column to fit these names. */
    void align(List<String> sources) {
        sources.forEach(source -> width = Math.max(width, shortName(source).length()));
    }

    private String shortName(String source) {
        return ControlCharacters.escape(names.apply(source));
    }

    void print(LogSearchEntry line) {
        String origin = line.taskId() + line.stream();
        if (!origin.equals(unfinished)) {
            endLine();
            out.print((prefixes ? prefix(line.source()) : "")
                    + (timestamps ? ControlCharacters.escape(line.time()) + " " : ""));
        }
        String text = Objects.requireNonNull(line.text());
        int ending = text.endsWith("\r\n") ? 2 : text.endsWith("\n") ? 1 : 0;
        out.print(LogText.printable(text.substring(0, text.length() - ending), color));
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
        return color ? "\u001b[" + colors.get(source) + "m" + prefix + LogText.RESET : prefix;
    }

    void endLine() {
        if (unfinished != null) {
            out.println();
            unfinished = null;
        }
    }
}
