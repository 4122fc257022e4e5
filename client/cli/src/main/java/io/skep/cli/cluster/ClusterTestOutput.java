package io.skep.cli.cluster;

import io.skep.cli.command.TextTable;
import io.skep.cli.doctor.SecretMasker;
import io.skep.cli.engine.JsonFields;
import io.skep.provision.apply.ProofReport;
import io.skep.provision.apply.ProofReport.Check;
import io.skep.provision.apply.ProofReport.Outcome;
import io.skep.provision.apply.ProofReport.Result;
import io.skep.provision.host.MachineFacts;
import io.skep.provision.plan.ClusterNode;
import io.skep.provision.plan.Observation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** The report of {@code skep cluster test}, as text or JSON. It has no settings, and its messages are masked. */
final class ClusterTestOutput {
    private static final Set<Check> COLUMNS = EnumSet.range(Check.TASK, Check.VOLUME);
    private static final List<String> HOST_FIELDS =
            List.of("Host", "Role", "Engine", "System", "Kernel", "Architecture");

    private final SecretMasker masker = new SecretMasker(List.of());
    private final String client;
    private final Observation observed;
    private final ProofReport report;
    private final List<Result> results;

    ClusterTestOutput(String client, Observation observed, ProofReport report) {
        this.client = client;
        this.observed = observed;
        this.report = report;
        this.results = report.results();
    }

    List<String> lines() {
        List<String> lines = new ArrayList<>(List.of(client));
        addTable(
                lines,
                HOST_FIELDS.stream()
                        .map(field -> field.toUpperCase(Locale.ROOT))
                        .toList(),
                hostRows());
        List<String> header = new ArrayList<>(List.of("HOST"));
        COLUMNS.forEach(check -> header.add(check.name()));
        header.add("DISK SYNC");
        addTable(
                lines,
                header,
                Stream.concat(observed.hosts().keySet().stream(), observed.failed().keySet().stream())
                        .map(host -> checkRow(host.name())));
        addTable(
                lines,
                List.of("FROM", "TO", "MTU", "THROUGHPUT"),
                report.links().stream()
                        .map(link -> List.of(
                                link.from(),
                                link.to(),
                                Long.toString(link.mtu()),
                                String.format(Locale.ROOT, "%.1f Mbit/s", link.bitsPerSecond() / 1e6))));
        addTable(
                lines,
                List.of("FAILOVER", "FROM", "TO", "TIME", "LONGEST PAUSE"),
                report.moves().stream()
                        .map(move -> List.of(
                                text(move.check()),
                                move.from(),
                                move.to(),
                                seconds(move.duration()),
                                seconds(move.pause()))));
        addMessages(lines, "Skipped:", Outcome.SKIPPED);
        addMessages(lines, "Failed:", Outcome.FAILED);
        lines.addAll(List.of("", report.hasFailures() ? "The test failed." : "The test passed."));
        return lines;
    }

    private Stream<List<String>> hostRows() {
        return observed.hosts().entrySet().stream().map(entry -> {
            MachineFacts machine = entry.getValue().machine();
            ClusterNode node = observed.node(entry.getValue());
            return List.of(
                    entry.getKey().name(),
                    node == null ? "" : node.role(),
                    entry.getKey().engine().text() + (node == null ? "" : " " + node.version()),
                    machine.operatingSystem(),
                    machine.kernel(),
                    machine.architecture());
        });
    }

    private List<String> checkRow(String host) {
        List<String> row = new ArrayList<>(List.of(host));
        for (Check check : COLUMNS) {
            row.add(results.stream()
                    .filter(result ->
                            result.check() == check && result.subject().equals(host))
                    .map(Result::outcome)
                    .max(Comparator.naturalOrder())
                    .map(outcome -> outcome == Outcome.FAILED ? "FAILED" : text(outcome))
                    .orElse("-"));
        }
        Duration sync = report.syncTimes().get(host);
        row.add(sync == null ? "-" : String.format(Locale.ROOT, "%.2f ms", sync.toNanos() / 1e6));
        return row;
    }

    private static void addTable(List<String> lines, List<String> header, Stream<List<String>> rows) {
        List<List<String>> table = Stream.concat(Stream.of(header), rows).toList();
        if (table.size() > 1) {
            lines.add("");
            lines.addAll(TextTable.lines(table));
        }
    }

    /** Adds each message once, with all hosts that have it. */
    private void addMessages(List<String> lines, String heading, Outcome outcome) {
        Map<String, List<String>> subjects = new LinkedHashMap<>();
        for (Result result : results) {
            if (result.outcome() == outcome) {
                subjects.computeIfAbsent(text(result.check()) + ": " + message(result), _ -> new ArrayList<>())
                        .add(result.subject());
            }
        }
        if (!subjects.isEmpty()) {
            lines.addAll(List.of("", heading));
            subjects.forEach((message, names) -> lines.add("  " + String.join(", ", names) + ": " + message));
        }
    }

    Map<String, Object> json() {
        return JsonFields.object(
                Map.entry("Passed", !report.hasFailures()),
                Map.entry("Client", client),
                Map.entry("Hosts", hostRows().map(this::hostJson).toList()),
                Map.entry("Results", results.stream().map(this::resultJson).toList()),
                Map.entry(
                        "Links",
                        report.links().stream().map(ClusterTestOutput::linkJson).toList()),
                Map.entry(
                        "Failovers",
                        report.moves().stream().map(ClusterTestOutput::moveJson).toList()));
    }

    private Map<String, Object> hostJson(List<String> row) {
        Map<String, Object> host = new LinkedHashMap<>();
        for (int i = 0; i < row.size(); i++) {
            host.put(HOST_FIELDS.get(i), row.get(i));
        }
        Duration sync = report.syncTimes().get(row.getFirst());
        if (sync != null) {
            host.put("SyncMicros", sync.toNanos() / 1000);
        }
        return host;
    }

    private Map<String, Object> resultJson(Result result) {
        return JsonFields.object(
                Map.entry("Subject", result.subject()),
                Map.entry("Check", text(result.check())),
                Map.entry("Outcome", text(result.outcome())),
                Map.entry("Message", message(result)));
    }

    private static Map<String, Object> linkJson(ProofReport.Link link) {
        return JsonFields.object(
                Map.entry("From", link.from()),
                Map.entry("To", link.to()),
                Map.entry("MTU", link.mtu()),
                Map.entry("BitsPerSecond", link.bitsPerSecond()));
    }

    private static Map<String, Object> moveJson(ProofReport.Move move) {
        return JsonFields.object(
                Map.entry("Check", text(move.check())),
                Map.entry("From", move.from()),
                Map.entry("To", move.to()),
                Map.entry("Millis", move.duration().toMillis()),
                Map.entry("PauseMillis", move.pause().toMillis()));
    }

    private String message(Result result) {
        return masker.mask(result.message()).replaceAll("\\s+", " ");
    }

    private static String seconds(Duration time) {
        return String.format(Locale.ROOT, "%.1f s", time.toMillis() / 1e3);
    }

    private static String text(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }
}
