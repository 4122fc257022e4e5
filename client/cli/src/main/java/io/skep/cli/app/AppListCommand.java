package io.skep.cli.app;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.status.CurrentState;
import io.skep.apitypes.usage.AppAvailability;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.JsonFields;
import io.skep.common.text.HumanDuration;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep app ls}. */
@Command(
        name = "ls",
        description = "List the projects and stacks, with their state, version, last backup and links.",
        footer = "skep app ls",
        mixinStandardHelpOptions = true)
final class AppListCommand extends ApiCommand {
    @Mixin
    private FormatOption format = new FormatOption();

    AppListCommand(CommandContext terminal) {
        super(terminal);
    }

    @Override
    protected void run(ApiClient api) throws IOException {
        List<AppSummary> apps = api.call(AppRoutes.LIST.at().withQuery(new AppSummary.Query(true)));
        if (apps.stream().allMatch(app -> app.reference().isEmpty())
                && api.get("/version").text("Version").startsWith("0.6.")) {
            throw new IOException(
                    "this manager runs Skep 0.6, which leaves projects out of this list; upgrade it, or use its own client");
        }
        if (format.isJson()) {
            terminal.printJson(apps.stream().map(AppListCommand::fields).toList());
        } else {
            TextTable.lines(Stream.concat(
                                    Stream.of(List.of(
                                            "NAME",
                                            "KIND",
                                            "NODE",
                                            "VERSION",
                                            "LAST BACKUP",
                                            "IF ITS NODE FAILS",
                                            "STATE",
                                            "LINKS")),
                                    apps.stream().map(this::cells))
                            .toList())
                    .forEach(this::print);
        }
    }

    private List<String> cells(AppSummary app) {
        return Stream.of(
                        app.reference(),
                        kind(app),
                        node(app),
                        app.version(),
                        backup(app.backup()),
                        app.survivalText(),
                        state(app, CurrentState::describe),
                        String.join(", ", app.links()))
                .map(cell -> cell.isEmpty() ? "-" : JsonFields.printable(cell))
                .toList();
    }

    private static Map<String, Object> fields(AppSummary app) {
        AppSummary.Health health = app.health();
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("Name", app.reference());
        fields.put("Kind", kind(app));
        fields.put("Node", node(app));
        fields.put("State", state(app, current -> JsonEnums.name(current.state())));
        fields.put("Cause", health == null ? "" : health.cause());
        fields.put("Services", app.services().size());
        fields.put("Links", app.links());
        fields.put("Version", app.version());
        fields.put("Backup", JsonEncoder.object(app.backup()));
        fields.put("Survival", app.survivalText());
        return fields;
    }

    private static String kind(AppSummary app) {
        ProjectSummary project = app.project();
        if (project == null) {
            return app.stack() ? "stack" : "service";
        }
        return project.standalone() ? "container" : "project";
    }

    private static String node(AppSummary app) {
        ProjectSummary project = app.project();
        return project == null ? "" : project.node();
    }

    private static String state(AppSummary app, Function<CurrentState, String> words) {
        AppSummary.Health health = app.health();
        if (health == null) {
            return "";
        }
        CurrentState current = health.current();
        if (current != null) {
            return words.apply(current);
        }
        return health.state() == AppAvailability.State.REMOVED ? "down" : "unobserved";
    }

    private String backup(AppSummary.Backup backup) {
        Instant time = backup.time();
        String state = backup.state() == AppSummary.BackupState.PARTIAL
                ? "incomplete"
                : JsonEnums.name(backup.state()).replace('_', ' ');
        if (time == null) {
            return state;
        }
        return HumanDuration.format(Duration.between(time, terminal.clock().instant())) + " ago"
                + (backup.state() == AppSummary.BackupState.COMPLETE ? "" : " (" + state + ")");
    }
}
