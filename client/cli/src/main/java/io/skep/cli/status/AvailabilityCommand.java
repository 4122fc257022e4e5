package io.skep.cli.status;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.status.AppState;
import io.skep.apitypes.status.CurrentState;
import io.skep.apitypes.usage.AppAvailability;
import io.skep.apitypes.usage.AvailabilityReport;
import io.skep.apitypes.usage.StateHistory;
import io.skep.apitypes.usage.UsageRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.ResponseText;
import io.skep.common.json.JsonView;
import io.skep.common.text.HumanDuration;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep status history}: the apps' states and incidents. */
@Command(
        name = "history",
        description = "Show each app's incidents in the last 30 days, or the history of one app.",
        footer = {"skep status history", "skep status history shop"},
        mixinStandardHelpOptions = true)
final class AvailabilityCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    @Parameters(
            arity = "0..1",
            paramLabel = "APP",
            description = "A stack, a project, a service or the host name of a device")
    private String name = "";

    AvailabilityCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView response =
                daemon.api().json(UsageRoutes.AVAILABILITY.at().withQuery(new AvailabilityReport.Query(name)));
        if (format.isJson()) {
            terminal.printJson(response);
            return CommandLine.ExitCode.OK;
        }
        AvailabilityReport report = UsageRoutes.AVAILABILITY.response().read(response);
        ResponseText.printWarnings(terminal, report.warnings());
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of(
                "APP", "KIND", "STATE", "ANSWERED", "INCIDENTS", "FAILING", "UNCHECKED", "PLANNED", "UNOBSERVED"));
        report.apps().forEach(app -> rows.add(row(app)));
        TextTable.lines(rows).forEach(terminal.out()::println);
        report.apps().stream().filter(app -> !app.history().periods().isEmpty()).forEach(this::printPeriods);
        return CommandLine.ExitCode.OK;
    }

    private static List<String> row(AppAvailability app) {
        CurrentState current = app.current();
        StateHistory.Seconds totals = app.history().totals();
        Double percent = app.history().percent();
        return List.of(
                JsonFields.printable(app.name()),
                app.kind(),
                current == null ? JsonEnums.name(app.state()) : current.state().describe(),
                percent == null ? "-" : String.format(Locale.ROOT, "%.2f%%", percent),
                Integer.toString(app.history().incidents()),
                length(totals.failingSeconds()),
                length(totals.uncheckedSeconds()),
                length(totals.plannedSeconds()),
                length(totals.unobservedSeconds()));
    }

    private void printPeriods(AppAvailability app) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("START", "DURATION", "STATE", "CAUSE"));
        for (StateHistory.Stretch period : app.history().periods()) {
            AppState state = period.state();
            rows.add(List.of(
                    time(period.start()),
                    length(Duration.between(period.start(), period.end()).toSeconds()),
                    state == null ? "-" : state.describe(),
                    JsonFields.printable(period.cause())));
        }
        terminal.out().println();
        TextTable.lines(rows).forEach(terminal.out()::println);
    }

    private static String length(long seconds) {
        return seconds == 0 ? "-" : HumanDuration.format(Duration.ofSeconds(seconds));
    }

    static String time(Instant time) {
        return DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm:ss", Locale.ROOT)
                .format(time.atZone(ZoneId.systemDefault()));
    }
}
