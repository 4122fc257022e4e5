package io.skep.cli.status;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.usage.UsageReport;
import io.skep.apitypes.usage.UsageReport.Host;
import io.skep.cli.command.TextTable;
import io.skep.common.text.ByteSizes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;

/** Lays out a response of {@code /skep/usage} as the tables of {@code skep top}. */
final class UsageTables {
    private static final String NONE = "-";
    private static final int ROWS_MIN = 2;

    private final List<UsageReport.Node> nodes;
    private final List<UsageReport.Service> services;
    private final List<UsageReport.ProjectUsage> projects;

    enum Order {
        CPU,
        MEMORY,
        NAME
    }

    UsageTables(UsageReport usage, Order order) {
        nodes = sorted(usage.nodes(), UsageReport.Node::name, node -> switch (order) {
            case CPU -> share(node, Host::cpu, Host::cpus);
            case MEMORY -> share(node, Host::memoryUsedBytes, Host::memoryBytes);
            case NAME -> 0;
        });
        services = sorted(usage.services(), UsageReport.Service::name, service -> switch (order) {
            case CPU -> service.cpu();
            case MEMORY -> (double) service.memoryBytes();
            case NAME -> 0;
        });
        projects = sorted(usage.projects(), UsageReport.ProjectUsage::name, project -> switch (order) {
            case CPU -> project.cpu();
            case MEMORY -> (double) project.memoryBytes();
            case NAME -> 0;
        });
    }

    private static <T> List<T> sorted(List<T> rows, Function<T, String> name, ToDoubleFunction<T> load) {
        return rows.stream()
                .sorted(Comparator.comparingDouble(load).reversed().thenComparing(name))
                .toList();
    }

    /** Truncates the tables to {@code linesMax} lines. Each gets half, plus any lines that the other does not need. */
    List<String> lines(int linesMax) {
        if (projects.isEmpty()) {
            return nodesAndServices(linesMax);
        }
        List<String> lines = nodesAndServices(linesMax - Math.min(projects.size() + 2, linesMax / 2));
        lines.add("");
        lines.addAll(table(
                List.of("PROJECT", "CONTAINERS", "CORES", "MEMORY"),
                projects.stream()
                        .map(project -> List.of(
                                printable(project.name()),
                                Long.toString(project.containers()),
                                cores(project.cpu()),
                                ByteSizes.format(project.memoryBytes())))
                        .toList(),
                Math.max(ROWS_MIN, linesMax - lines.size() - 1)));
        return lines;
    }

    private List<String> nodesAndServices(int linesMax) {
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

    private static List<String> nodeRow(UsageReport.Node node) {
        Host host = node.host();
        if (host == null) {
            return List.of(printable(node.name()), NONE, NONE, NONE, NONE, NONE, NONE, printable(node.error()));
        }
        return List.of(
                printable(node.name()),
                percent(share(node, Host::cpu, Host::cpus)),
                cores(host.cpu()) + " / " + host.cpus(),
                percent(share(node, Host::memoryUsedBytes, Host::memoryBytes)),
                ByteSizes.format(host.memoryUsedBytes()) + " / " + ByteSizes.format(host.memoryBytes()),
                percent(share(node, Host::diskUsedBytes, Host::diskBytes)),
                host.temperature() != null ? Math.round(host.temperature()) + "°C" : NONE,
                "");
    }

    private static List<String> serviceRow(UsageReport.Service service) {
        long measured = service.tasks();
        long running = Math.max(measured, service.running());
        return List.of(
                printable(service.name()),
                Long.toString(running),
                measured == 0 ? NONE : cores(service.cpu()),
                measured == 0 ? NONE : ByteSizes.format(service.memoryBytes()),
                measured < running ? (running - measured) + " not measured" : "");
    }

    /** Returns the ratio of two host metrics, or -1 so that unmeasured nodes sort last. */
    private static double share(UsageReport.Node node, ToDoubleFunction<Host> part, ToDoubleFunction<Host> whole) {
        Host host = node.host();
        return host != null && whole.applyAsDouble(host) > 0
                ? part.applyAsDouble(host) / whole.applyAsDouble(host)
                : -1;
    }

    private static String percent(double share) {
        return share < 0 ? NONE : Math.round(share * 100) + "%";
    }

    private static String cores(double cpu) {
        return String.format(Locale.ROOT, "%.2f", cpu);
    }
}
