package io.skep.cli.backup;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.ResponseText;
import io.skep.cli.status.WhyCommand;
import io.skep.common.GoDuration;
import io.skep.common.JsonView;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep backup status}: shows the backup settings and the latest results. */
@Command(
        name = "status",
        description = {
            "Show the repository, the schedule, the latest results, and which mounts are backed up.",
            "Exits with 1 if a backup failed or is overdue."
        },
        footer = "skep backup status",
        mixinStandardHelpOptions = true)
final class BackupStatusCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    BackupStatusCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView status = daemon.api().get(BackupCommand.PATH);
        int code = status.list("Steps").stream().noneMatch(step -> step.has("Error") || step.flag("Overdue"))
                ? CommandLine.ExitCode.OK
                : CommandLine.ExitCode.SOFTWARE;
        if (format.isJson()) {
            terminal.printJson(status);
            return code;
        }

        printSettings(terminal, status);
        List<JsonView> steps = status.list("Steps");
        int width = width(steps, "Name");
        String row = "%-" + width + "s  %-20s  %s";
        if (!steps.isEmpty()) {
            terminal.out().println();
            terminal.out().println(row.formatted("STEP", "LAST SUCCESS", "STATUS"));
        }

        for (JsonView step : steps) {
            boolean succeeded = step.has("LastSuccess");
            String problem = step.has("Error")
                    ? "failed: " + JsonFields.text(step, "Error")
                    : step.flag("Overdue") ? "overdue" : "";
            String state =
                    step.flag("Running") ? "running" : !problem.isEmpty() ? problem : succeeded ? "ok" : "waiting";
            terminal.out()
                    .println(row.formatted(
                            JsonFields.text(step, "Name"),
                            succeeded ? JsonFields.text(step, "LastSuccess") : "never",
                            state));
        }
        printMounts(status.list("Mounts"));
        if (!status.has("Mounts")) {
            // Skep 0.2 reports unprotected mounts only as warnings.
            ResponseText.printWarnings(terminal, status);
        }
        return code;
    }

    private void printMounts(List<JsonView> mounts) {
        if (mounts.isEmpty()) {
            return;
        }
        String row = "%-" + width(mounts, "Service") + "s  %-" + width(mounts, "Target") + "s  %-"
                + width(mounts, "Source") + "s  %s%n";
        terminal.out().println();
        terminal.out().printf(row, "SERVICE", "TARGET", "SOURCE", "STATUS");
        for (JsonView mount : mounts) {
            terminal.out()
                    .printf(
                            row,
                            JsonFields.text(mount, "Service"),
                            JsonFields.text(mount, "Target"),
                            JsonFields.text(mount, "Source"),
                            JsonFields.text(mount, "Status")
                                    + (mount.has("Reason") ? ": " + JsonFields.text(mount, "Reason") : ""));
        }
        for (JsonView mount : mounts) {
            if (!mount.list("Hints").isEmpty()) {
                terminal.out().println();
                terminal.out()
                        .println(JsonFields.text(mount, "Target") + " of service " + JsonFields.text(mount, "Service")
                                + " is unprotected");
                WhyCommand.printHints(mount, terminal.out());
            }
        }
    }

    /** Returns a column's width. Its heading is the field name in upper case. */
    private static int width(List<JsonView> rows, String field) {
        return rows.stream()
                .mapToInt(row -> JsonFields.text(row, field).length())
                .reduce(field.length(), Math::max);
    }

    private static String every(Duration interval) {
        return "every " + GoDuration.format(TimeUnit.NANOSECONDS.convert(interval));
    }

    static void printSettings(CommandContext terminal, JsonView status) {
        if (!status.has("Location")) {
            terminal.out().println("No backup repository is configured; see: skep backup configure --help");
            return;
        }
        Duration interval = Duration.ofSeconds(status.number("IntervalSeconds"));
        terminal.out().println("Repository: " + JsonFields.text(status, "Location"));
        terminal.out()
                .println("Schedule:   "
                        + (interval.isZero()
                                ? "none"
                                : every(interval) + ", next at " + JsonFields.text(status, "NextRun")));
        if (status.has("CheckIntervalSeconds") && !interval.isZero()) {
            Duration checks = Duration.ofSeconds(status.number("CheckIntervalSeconds"));
            terminal.out().println("Checks:     " + (checks.isZero() ? "none" : every(checks)));
        }
        terminal.out()
                .println("Retention:  last %s, %s daily, %s weekly, %s monthly"
                        .formatted(
                                JsonFields.text(status, "KeepLast"),
                                JsonFields.text(status, "KeepDaily"),
                                JsonFields.text(status, "KeepWeekly"),
                                JsonFields.text(status, "KeepMonthly")));
    }
}
