package io.skep.cli.app;

import io.skep.apitypes.app.AppHistory;
import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.ResponseText;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep app history}. */
@Command(
        name = "history",
        description = {
            "List an app's updates with their versions, its backups and incidents, and its standby's copy.",
            "Each point comes with the command that returns to it. Add a path to that command for one file or directory."
        },
        footer = "skep app history photos",
        mixinStandardHelpOptions = true)
final class AppHistoryCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    @Parameters(paramLabel = "APP", description = NamedApp.HELP)
    private String name = "";

    AppHistoryCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView json = daemon.api().json(AppRoutes.HISTORY.at().withQuery(new AppHistory.Query(name)));
        if (format.isJson()) {
            terminal.printJson(json);
            return CommandLine.ExitCode.OK;
        }
        AppHistory history = AppRoutes.HISTORY.response().read(json);
        List<List<String>> rows = new ArrayList<>(List.of(List.of("TIME", "KIND", "WHAT")));
        for (AppHistory.Entry entry : history.entries()) {
            rows.add(
                    List.of(entry.time().toString(), JsonEnums.name(entry.kind()), JsonFields.printable(entry.text())));
            entry.notes().forEach(note -> rows.add(List.of("", "", "  " + JsonFields.printable(note))));
            if (!entry.command().isEmpty()) {
                rows.add(List.of("", "", "  " + JsonFields.printable(entry.command())));
            }
        }
        if (history.entries().isEmpty()) {
            terminal.out().println(name + " has had no update, backup or incident yet.");
        } else {
            TextTable.lines(rows).forEach(terminal.out()::println);
        }
        ResponseText.printWarnings(terminal, history.warnings());
        return CommandLine.ExitCode.OK;
    }
}
