package io.skep.cli.status;

import static io.skep.cli.engine.JsonFields.objects;
import static io.skep.cli.engine.JsonFields.text;

import io.skep.cli.command.TextTable;
import io.skep.control.model.DisplayFormat;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/** Lays out a response of {@code /skep/usage} as the two tables of {@code skep top}. */
final class UsageTables {
    private static final String NONE = "-";
    private static final int ROWS_MIN = 2;

    private final List<Map<?, ?>> nodes;
    private final List<Map<?, ?>> services;

    enum Order {
        CPU,
        MEMORY,
        NAME
    }

    UsageTables(Map<?, ?> usage, Order order) {
        nodes = sorted(objects(usage, "Nodes"), node -> switch (order) {
            case CPU -> share(node, "CPU", "CPUs");
            case MEMORY -> share(node, "MemoryUsedBytes", "MemoryBytes");
            case NAME -> 0;
        });
        services = sorted(objects(usage, "Services"), service -> switch (order) {
            case CPU -> number(service, "CPU");
            case MEMORY -> number(service, "MemoryBytes");
            case NAME -> 0;
        });
    }

    private static List<Map<?, ?>> sorted(List<Map<?, ?>> rows, ToDoubleFunction<Map<?, ?>> load) {
        return rows.stream()
                .sorted(Comparator.comparingDouble(load).reversed().thenComparing(row -> text(row, "Name")))
                .toList();
    }

    /** Returns the tables, shortened to a number of lines. Each gets half of them, or what the other leaves. */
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

    private static List<String> nodeRow(Map<?, ?> node) {
        if (!(node.get("Host") instanceof Map<?, ?> host)) {
            return List.of(text(node, "Name"), NONE, NONE, NONE, NONE, NONE, NONE, text(node, "Error"));
        }
        return List.of(
                text(node, "Name"),
                percent(share(node, "CPU", "CPUs")),
                cores(host) + " / " + text(host, "CPUs"),
                percent(share(node, "MemoryUsedBytes", "MemoryBytes")),
                bytes(host, "MemoryUsedBytes") + " / " + bytes(host, "MemoryBytes"),
                percent(share(node, "DiskUsedBytes", "DiskBytes")),
                host.containsKey("Temperature") ? Math.round(number(host, "Temperature")) + "°C" : NONE,
                "");
    }

    private static List<String> serviceRow(Map<?, ?> service) {
        long measured = (long) number(service, "Tasks");
        long running = Math.max(measured, (long) number(service, "Running"));
        return List.of(
                text(service, "Name"),
                Long.toString(running),
                measured == 0 ? NONE : cores(service),
                measured == 0 ? NONE : bytes(service, "MemoryBytes"),
                measured < running ? (running - measured) + " not measured" : "");
    }

    /** Returns a ratio of a node's host; -1 sorts the nodes without one last. */
    private static double share(Map<?, ?> node, String part, String whole) {
        return node.get("Host") instanceof Map<?, ?> host && number(host, whole) > 0
                ? number(host, part) / number(host, whole)
                : -1;
    }

    private static String percent(double share) {
        return share < 0 ? NONE : Math.round(share * 100) + "%";
    }

    private static String cores(Map<?, ?> object) {
        return String.format(Locale.ROOT, "%.2f", number(object, "CPU"));
    }

    private static String bytes(Map<?, ?> object, String key) {
        return DisplayFormat.bytes((long) number(object, key));
    }

    private static double number(Map<?, ?> object, String key) {
        return object.get(key) instanceof Number number ? number.doubleValue() : 0;
    }
}
