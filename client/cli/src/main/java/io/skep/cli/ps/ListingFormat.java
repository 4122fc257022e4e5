package io.skep.cli.ps;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.TextTable;
import io.skep.common.EngineException;
import io.skep.common.template.Template;
import io.skep.common.text.HumanDuration;
import io.skep.http.JsonText;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import picocli.CommandLine.Option;

/** The options {@code --format} and {@code --no-trunc} of container listings, with Docker's fields. */
public final class ListingFormat {
    private static final String TABLE = "table";
    private static final int COMMAND_LENGTH_MAX = 20;
    private static final Pattern FIELD = Pattern.compile("\\{\\{[^}]*?\\.(?:Label +\"(?:[^\"]*\\.)?)?(\\w+)[^}]*}}");
    private static final Map<String, String> HEADERS =
            Map.of("ID", "CONTAINER ID", "RunningFor", "CREATED", "CreatedAt", "CREATED AT");

    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            description = "Output format: table (default), json, a Go template, or table and a template")
    private String format = TABLE;

    @Option(names = "--no-trunc", description = "Do not shorten IDs and commands")
    private boolean whole;

    String id(ListedContainer container) {
        return whole ? container.id() : ListedContainer.shortId(container.id());
    }

    /** Prints the containers, by default as a table of these fields. */
    public void print(CommandContext terminal, List<ListedContainer> containers, String... columns) throws IOException {
        Instant now = terminal.clock().instant();
        if (format.equals("json")) {
            containers.forEach(container -> terminal.printJson(fields(container, now)));
            return;
        }
        boolean standard = format.strip().matches("|table|text|pretty");
        String template = standard
                ? "{{." + String.join("}}\t{{.", columns) + "}}"
                : format.replaceFirst("^table *", "").replace("\\t", "\t").replace("\\n", "\n");
        List<String> lines = new ArrayList<>();
        for (ListedContainer container : containers) {
            lines.add(expand(template, container, now));
        }
        (standard || format.startsWith(TABLE) ? table(template, lines) : lines).forEach(terminal.out()::println);
    }

    private static List<String> table(String template, List<String> lines) {
        List<String> header = List.of(FIELD.matcher(template)
                .replaceAll(field ->
                        HEADERS.getOrDefault(field.group(1), field.group(1).toUpperCase(Locale.ROOT)))
                .replaceAll("\\{\\{.*?}}", "")
                .split("\t", -1));
        List<List<String>> rows = new ArrayList<>(List.of(header));
        lines.forEach(line -> rows.add(List.of(line.split("\t", header.size()))));
        return TextTable.lines(rows);
    }

    private String expand(String template, ListedContainer container, Instant now) throws IOException {
        Map<String, Template.TemplateFunction> functions = Map.of(
                "json", arguments -> JsonText.compactWithoutNulls(arguments.getFirst()),
                "label", arguments -> container.labels().getOrDefault(String.valueOf(arguments.getFirst()), ""),
                "lower", arguments -> String.valueOf(arguments.getFirst()).toLowerCase(Locale.ROOT),
                "upper", arguments -> String.valueOf(arguments.getFirst()).toUpperCase(Locale.ROOT));
        try {
            return Template.expand(template.replace(".Label ", "label "), fields(container, now), functions);
        } catch (EngineException e) {
            throw new IOException("invalid --format: " + e.text(), e);
        }
    }

    private Map<String, Object> fields(ListedContainer container, Instant now) {
        String command = container.summary().text("Command");
        Map<String, Object> fields = new TreeMap<>();
        fields.put("ID", id(container));
        fields.put("Name", container.name());
        fields.put("Names", container.name());
        fields.put("Project", container.owner().stack());
        fields.put("Service", container.owner().shortName());
        fields.put("Image", container.image());
        fields.put(
                "Command",
                JsonText.compactWithoutNulls(
                        whole || command.length() <= COMMAND_LENGTH_MAX
                                ? command
                                : command.substring(0, COMMAND_LENGTH_MAX - 1) + "…"));
        fields.put(
                "CreatedAt",
                container
                        .createdAt()
                        .truncatedTo(ChronoUnit.SECONDS)
                        .toString()
                        .replace('T', ' ')
                        .replace("Z", " +0000 UTC"));
        fields.put("RunningFor", HumanDuration.format(Duration.between(container.createdAt(), now)) + " ago");
        fields.put("State", container.state());
        fields.put("Status", container.status());
        fields.put("Health", container.health());
        fields.put("ExitCode", container.exitCode());
        fields.put("Ports", container.ports().stream().map(ListedPort::text).collect(Collectors.joining(", ")));
        fields.put(
                "Publishers",
                container.ports().stream()
                        .map(port -> new TreeMap<String, Object>(Map.of(
                                "URL",
                                port.address(),
                                "TargetPort",
                                port.target(),
                                "PublishedPort",
                                port.published(),
                                "Protocol",
                                port.protocol())))
                        .toList());
        fields.put(
                "Labels",
                container.labels().entrySet().stream()
                        .map(label -> label.getKey() + "=" + label.getValue())
                        .collect(Collectors.joining(",")));
        fields.put("Mounts", String.join(",", container.mounts()));
        fields.put("Networks", String.join(",", container.networks()));
        return fields;
    }
}
