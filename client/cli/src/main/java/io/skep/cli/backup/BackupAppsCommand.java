package io.skep.cli.backup;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.DrillReport;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep backup apps}: says whether each app could start from its backup. */
@Command(
        name = "apps",
        description = {
            "Show whether each app could start from its backup, and what is left out.",
            "Exits with 1 if one could not."
        },
        footer = "skep backup apps",
        mixinStandardHelpOptions = true)
final class BackupAppsCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    BackupAppsCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView json = daemon.api().json(BackupRoutes.STATUS.at());
        BackupOverview status = BackupRoutes.STATUS.response().read(json);
        List<BackupOverview.App> apps = status.apps();
        if (apps == null) {
            throw new IOException("no backup repository is configured; see \"skep backup configure\"");
        }
        if (format.isJson()) {
            terminal.printJson(json.at("Apps"));
        } else {
            print(apps);
        }
        return apps.stream().allMatch(BackupOverview.App::canStart)
                ? CommandLine.ExitCode.OK
                : CommandLine.ExitCode.SOFTWARE;
    }

    private void print(List<BackupOverview.App> apps) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("APP", "COULD START", "ONE MOMENT", "SAVED IMAGES", "SAVED DIRECTORY", "LAST STARTED"));
        List<String> notes = new ArrayList<>();
        for (BackupOverview.App app : apps) {
            DrillReport drill = app.drill();
            rows.add(List.of(
                    JsonFields.printable(app.name()),
                    app.canStart() ? "yes" : "no",
                    !app.severalMoments().isEmpty() ? "no" : app.canStart() ? "yes" : "-",
                    Integer.toString(app.images().size()),
                    app.directory().isEmpty() ? "-" : JsonFields.printable(app.directory()),
                    drill == null || drill.lastPassed() == null
                            ? "never"
                            : drill.lastPassed().toString()));
            if (drill != null && drill.result() != DrillReport.Result.PASSED) {
                notes.add(BackupDrillCommand.describe(app.name(), drill));
            }
            app.leftOut().forEach(part -> notes.add("The backup of " + app.name() + " lacks " + part));
            if (!app.severalMoments().isEmpty()) {
                notes.add("The backup of " + app.name() + " has several moments: " + app.severalMoments());
            }
        }
        TextTable.lines(rows).forEach(terminal.out()::println);
        if (!notes.isEmpty()) {
            terminal.out().println();
            notes.stream().map(JsonFields::printable).forEach(terminal.out()::println);
        }
    }
}
