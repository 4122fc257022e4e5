package io.skep.cli.status;

import static io.skep.cli.engine.JsonFields.text;

import io.skep.cli.command.TextTable;
import io.skep.common.ByteSizes;
import io.skep.common.JsonView;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;

/** Lays out a response of {@code /skep/usage} as the two tables of {@code skep top}. */
final class UsageTables {
    private static final String NONE = "-";
    private static final int ROWS_MIN = 2;

    private final List<JsonView> nodes;
    private final List<JsonView> services;

    enum Order {
        CPU,
        MEMORY,
        NAME
    }

    UsageTables(JsonView usage, Order order) {
        nodes = sorted(usage.list("Nodes"), node -> switch (order) {
            case CPU -> share(node, "CPU", "CPUs");
            case MEMORY -> share(node, "MemoryUsedBytes", "MemoryBytes");
            case NAME -> 0;
        });
        services = sorted(usage.list("Services"), service -> switch (order) {
            case CPU -> service.decimal("CPU");
            case MEMORY -> service.decimal("MemoryBytes");
            case NAME -> 0;
        });
    }

    private static List<JsonView> sorted(List<JsonView> rows, ToDoubleFunction<JsonView> load) {
        return rows.stream()
                .sorted(Comparator.comparingDouble(load).reversed().thenComparing(row -> text(row, "Name")))
                .toList();
    }

    /** Truncates the tables to {@code linesMax} lines. Each gets half, plus any lines that the other does not need. */
    List<String> lines(int linesMax) {
        // Two headers and a blank line.
        int rows = linesMax - 3;
        int nodeRows = Math.min(nodes.size(), Math.max(ROWS_MIN, Math.max(rows / 2, rows - services.size())));
        List<String> lines = new ArrayList<>(table(
                List.of("NODE", "CPU", "CORES", "MEM", "MEMORY", "DISK", "TEMP", ""),
                nodes.stream().map(UsageTables::nodeRow).toList(),
                nodeRows));
        lines.add("");
        lines.addAll(table(
                List.of("SERVICE", "TASKS", "CORES", "MEMORY", ""),
                services.stream().map(UsageTables::serviceRow).toList(),
                Math.max(ROWS_MIN, rows - nodeRows)));
        return lines;
    }

    private static List<String> table(List<String> header, List<List<String>> rows, int rowsMax) {
        int shown = rows.size() <= rowsMax ? rows.size() : rowsMax - 1;
        List<List<String>> all = new ArrayList<>(rows.subList(0, shown));
        all.addFirst(header);
        List<String> lines = new ArrayList<>(TextTable.lines(all));
        if (shown < rows.size()) {
            lines.add("and " + (rows.size() - shown) + " more");
        }
        return lines;
    }

    private static List<String> nodeRow(JsonView node) {
        JsonView host = node.at("Host");
        if (!host.has()) {
            return List.of(text(node, "Name"), NONE, NONE, NONE, NONE, NONE, NONE, text(node, "Error"));
        }
        return List.of(
                text(node, "Name"),
                percent(share(node, "CPU", "CPUs")),
                cores(host) + " / " + text(host, "CPUs"),
                percent(share(node, "MemoryUsedBytes", "MemoryBytes")),
                bytes(host, "MemoryUsedBytes") + " / " + bytes(host, "MemoryBytes"),
                percent(share(node, "DiskUsedBytes", "DiskBytes")),
                host.has("Temperature") ? Math.round(host.decimal("Temperature")) + "°C" : NONE,
                "");
    }

    private static List<String> serviceRow(JsonView service) {
        long measured = service.number("Tasks");
        long running = Math.max(measured, service.number("Running"));
        return List.of(
                text(service, "Name"),
                Long.toString(running),
                measured == 0 ? NONE : cores(service),
                measured == 0 ? NONE : bytes(service, "MemoryBytes"),
                measured < running ? (running - measured) + " not measured" : "");
    }

    /** Returns the ratio of two host metrics, or -1 so that unmeasured nodes sort last. */
    private static double share(JsonView node, String part, String whole) {
        JsonView host = node.at("Host");
        return host.decimal(whole) > 0 ? host.decimal(part) / host.decimal(whole) : -1;
    }

    private static String percent(double share) {
        return share < 0 ? NONE : Math.round(share * 100) + "%";
    }

    private static String cores(JsonView object) {
        return String.format(Locale.ROOT, "%.2f", object.decimal("CPU"));
    }

    private static String bytes(JsonView object, String key) {
        return ByteSizes.format(object.number(key));
    }
}
