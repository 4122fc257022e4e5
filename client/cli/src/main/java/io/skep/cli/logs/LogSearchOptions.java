package io.skep.cli.logs;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.common.text.ControlCharacters;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options that {@code skep logs} and {@code skep app logs} share, and the search that they describe. */
public final class LogSearchOptions {
    @Mixin
    FormatOption format = new FormatOption();

    @Mixin
    LogsOptions lines = new LogsOptions();

    @Option(
            names = "--grep",
            paramLabel = "TEXT",
            description =
                    "Print only the lines that contain this text, which is not a pattern; repeat it for alternatives")
    List<String> texts = new ArrayList<>();

    @Option(
            names = {"-i", "--ignore-case"},
            description = "Ignore letter case in --grep")
    private boolean ignoreCase;

    /** Prints the logs of some services of a project, or of all. */
    public void printProject(CommandContext raw, ApiClient api, String logName, String node, List<String> services)
            throws IOException {
        lines.check(services);
        String replica = lines.index == null ? "" : "-" + lines.index;
        print(
                raw,
                api,
                services.isEmpty()
                        ? List.of(logName)
                        : services.stream()
                                .map(service -> logName + ":" + service + replica)
                                .toList(),
                null,
                node);
    }

    /** Prints the logs of some services of a stack, or of all. */
    public void printStack(CommandContext raw, ApiClient api, String stack, List<String> services) throws IOException {
        lines.check(services);
        String replica = lines.index == null ? "" : "." + lines.index;
        print(
                raw,
                api,
                services.isEmpty()
                        ? List.of(stack)
                        : services.stream()
                                .map(service -> stack + "_" + service + replica)
                                .toList(),
                stack,
                "");
    }

    /** @param raw streams that do not escape, because the output may have colors */
    void print(CommandContext raw, ApiClient api, List<String> selected, @Nullable String stack, String node)
            throws IOException {
        boolean color = !lines.noColor
                && raw.environment().getOrDefault("NO_COLOR", "").isEmpty()
                && CommandContext.hasTerminal();
        String prefix = stack == null ? "" : stack + "_";
        LogPrinter printer = new LogPrinter(
                raw.out(),
                source -> source.startsWith(prefix) ? source.substring(prefix.length()) : source,
                !lines.noPrefix,
                lines.timestamps,
                color);
        try (LogSearchReader reader = new LogSearchReader(api, raw, printer)) {
            reader.read(selected, lines.query(stack, texts, ignoreCase, node), (entry, json) -> {
                if (format.isJson()) {
                    raw.out().println(ControlCharacters.escape(json));
                } else {
                    printer.print(entry);
                }
            });
            reader.requireAllNodes();
        }
    }
}
