package io.skep.cli.app;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.status.CurrentState;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.JsonFields;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep app ls}. */
@Command(
        name = "ls",
        description = "List the projects and stacks, with their state and HTTPS names.",
        footer = "skep app ls",
        mixinStandardHelpOptions = true)
final class AppListCommand extends ApiCommand {
    @Mixin
    private FormatOption format = new FormatOption();

    private record Row(
            String name,
            String kind,
            String node,
            AppSummary.@Nullable Health health,
            long services,
            List<String> links) {
        Map<String, Object> fields() {
            Map<String, Object> fields = new LinkedHashMap<>();
            fields.put("Name", name);
            fields.put("Kind", kind);
            fields.put("Node", node);
            fields.put(
                    "State",
                    health == null
                            ? ""
                            : current().map(now -> JsonEnums.name(now.state())).orElse("unobserved"));
            fields.put("Cause", health == null ? "" : health.cause());
            fields.put("Services", services);
            fields.put("Links", links);
            return fields;
        }

        List<String> cells() {
            return Stream.of(name, kind, node, Long.toString(services), state(), String.join(", ", links))
                    .map(cell -> cell.isEmpty() ? "-" : JsonFields.printable(cell))
                    .toList();
        }

        private Optional<CurrentState> current() {
            return Optional.ofNullable(health).map(AppSummary.Health::current);
        }

        private String state() {
            return health == null ? "" : current().map(CurrentState::describe).orElse("unobserved: " + health.cause());
        }
    }

    AppListCommand(CommandContext terminal) {
        super(terminal);
    }

    @Override
    protected void run(ApiClient api) throws IOException {
        List<Row> rows = Stream.concat(
                        api.call(AppRoutes.LIST.at()).stream()
                                .map(app -> new Row(
                                        app.name(),
                                        app.stack() ? "stack" : "service",
                                        "",
                                        app.health(),
                                        app.services().size(),
                                        app.links())),
                        api.call(AppRoutes.PROJECTS.at()).stream()
                                .map(project -> new Row(
                                        project.reference(),
                                        project.standalone() ? "container" : "project",
                                        project.node(),
                                        project.health(),
                                        project.containers().stream()
                                                .map(ProjectSummary.Member::service)
                                                .distinct()
                                                .count(),
                                        project.links())))
                .sorted(Comparator.comparing(Row::name))
                .toList();
        if (format.isJson()) {
            terminal.printJson(rows.stream().map(Row::fields).toList());
        } else {
            TextTable.lines(Stream.concat(
                                    Stream.of(List.of("NAME", "KIND", "NODE", "SERVICES", "STATE", "LINKS")),
                                    rows.stream().map(Row::cells))
                            .toList())
                    .forEach(this::print);
        }
    }
}
