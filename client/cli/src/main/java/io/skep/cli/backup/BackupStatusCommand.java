package io.skep.cli.backup;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.status.WhyCommand;
import io.skep.common.json.JsonView;
import io.skep.common.text.GoDuration;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep backup status}: shows the backup settings and the latest results. */
@Command(
        name = "status",
        description = {
            "Show the repository, the schedule, the latest results, and which mounts are backed up.",
            "Exits with 1 if a backup failed, is overdue or is suspect."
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
        JsonView json = daemon.api().json(BackupRoutes.STATUS.at());
        BackupOverview status = BackupRoutes.STATUS.response().read(json);
        int code = status.steps().stream()
                        .noneMatch(step -> !step.error().isEmpty()
                                || step.overdue()
                                || !step.suspicion().isEmpty())
                ? CommandLine.ExitCode.OK
                : CommandLine.ExitCode.SOFTWARE;
        if (format.isJson()) {
            terminal.printJson(json);
            return code;
        }

        printSettings(terminal, status);
        List<BackupOverview.Step> steps = status.steps();
        int width = width("STEP", steps, BackupOverview.Step::name);
        String row = "%-" + width + "s  %-20s  %s";
        if (!steps.isEmpty()) {
            terminal.out().println();
            terminal.out().println(row.formatted("STEP", "LAST SUCCESS", "STATUS"));
        }

        for (BackupOverview.Step step : steps) {
            boolean succeeded = step.lastSuccess() != null;
            String problem =
                    !step.error().isEmpty() ? "failed: " + printable(step.error()) : step.overdue() ? "overdue" : "";
            String state =
                    step.running() ? "running" : !problem.isEmpty() ? problem : succeeded ? verdict(step) : "waiting";
            terminal.out()
                    .println(row.formatted(printable(step.name()), succeeded ? step.lastSuccess() : "never", state));
        }
        printMounts(status.mounts());
        if (status.apps() != null && !status.apps().stream().allMatch(BackupOverview.App::canStart)) {
            terminal.out().println();
            terminal.out().println("Not every app could start from its backup; see: skep backup apps");
        }
        return code;
    }

    private static String verdict(BackupOverview.Step step) {
        if (!step.suspicion().isEmpty()) {
            return "suspect: it " + printable(step.suspicion()) + "; see skep status";
        }
        return step.noFiles()
                ? "ok, but it has no files"
                : step.oldDump() ? "ok, but its dump is older: the service was stopped" : "ok";
    }

    private void printMounts(List<BackupOverview.Mount> mounts) {
        if (mounts.isEmpty()) {
            return;
        }
        String row = "%-" + width("SERVICE", mounts, BackupOverview.Mount::service) + "s  %-"
                + width("TARGET", mounts, BackupOverview.Mount::target) + "s  %-"
                + width("SOURCE", mounts, BackupOverview.Mount::source) + "s  %s%n";
        terminal.out().println();
        terminal.out().printf(row, "SERVICE", "TARGET", "SOURCE", "STATUS");
        for (BackupOverview.Mount mount : mounts) {
            terminal.out()
                    .printf(
                            row,
                            printable(mount.service()),
                            printable(mount.target()),
                            printable(mount.source()),
                            JsonEnums.name(mount.status())
                                    + (mount.reason().isEmpty() ? "" : ": " + printable(mount.reason())));
        }
        for (BackupOverview.Mount mount : mounts) {
            if (!mount.hints().isEmpty()) {
                terminal.out().println();
                terminal.out()
                        .println(printable(mount.target()) + " of service " + printable(mount.service())
                                + " is unprotected");
                WhyCommand.printHints(mount.hints(), terminal.out());
            }
        }
    }

    private static <T> int width(String heading, List<T> rows, Function<T, String> column) {
        return rows.stream()
                .mapToInt(row -> printable(column.apply(row)).length())
                .reduce(heading.length(), Math::max);
    }

    private static String every(Duration interval) {
        return "every " + GoDuration.format(TimeUnit.NANOSECONDS.convert(interval));
    }

    static void printSettings(CommandContext terminal, BackupOverview status) {
        if (status.location().isEmpty()) {
            terminal.out().println("No backup repository is configured; see: skep backup configure --help");
            return;
        }
        Duration interval = Duration.ofSeconds(Objects.requireNonNullElse(status.intervalSeconds(), 0L));
        terminal.out().println("Repository: " + printable(status.location()));
        terminal.out()
                .println("Schedule:   "
                        + (interval.isZero() ? "none" : every(interval) + ", next at " + status.nextRun()));
        if (status.checkIntervalSeconds() != null && !interval.isZero()) {
            Duration checks = Duration.ofSeconds(status.checkIntervalSeconds());
            terminal.out().println("Checks:     " + (checks.isZero() ? "none" : every(checks)));
        }
        if (Objects.requireNonNullElse(status.drillIntervalSeconds(), 0L) > 0) {
            terminal.out()
                    .println("Drills:     "
                            + (interval.isZero()
                                    ? "none without a schedule"
                                    : every(Duration.ofSeconds(
                                            Objects.requireNonNull(status.drillIntervalSeconds())))));
        }
        terminal.out()
                .println("Retention:  last %s, %s daily, %s weekly, %s monthly"
                        .formatted(status.keepLast(), status.keepDaily(), status.keepWeekly(), status.keepMonthly()));
    }
}
