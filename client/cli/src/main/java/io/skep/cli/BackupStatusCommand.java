package io.skep.cli;

import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep backup status}: shows the backup settings and the latest results. */
@Command(
        name = "status",
        description =
                "Show the repository, the schedule and the latest results. Exits with 1 if a backup failed or is overdue.",
        mixinStandardHelpOptions = true)
final class BackupStatusCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    BackupStatusCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Map<?, ?> status = daemon.get(BackupCommand.PATH);
        printSettings(terminal, status);
        List<Map<?, ?>> steps = JsonFields.objects(status, "Steps");
        int width = steps.stream()
                .mapToInt(step -> JsonFields.text(step, "Name").length())
                .max()
                .orElse(1);
        String row = "%-" + width + "s  %-20s  %s";
        if (!steps.isEmpty()) {
            terminal.out().println();
            terminal.out().println(row.formatted("STEP", "LAST SUCCESS", "STATUS"));
        }
        boolean healthy = true;
        for (Map<?, ?> step : steps) {
            boolean succeeded = step.containsKey("LastSuccess");
            String problem = step.containsKey("Error")
                    ? "failed: " + JsonFields.text(step, "Error")
                    : Boolean.TRUE.equals(step.get("Overdue")) ? "overdue" : "";
            healthy &= problem.isEmpty();
            String state = Boolean.TRUE.equals(step.get("Running"))
                    ? "running"
                    : !problem.isEmpty() ? problem : succeeded ? "ok" : "waiting";
            terminal.out()
                    .println(row.formatted(
                            JsonFields.text(step, "Name"),
                            succeeded ? JsonFields.text(step, "LastSuccess") : "never",
                            state));
        }
        VolumeCommand.printWarnings(terminal, status);
        return healthy ? CommandLine.ExitCode.OK : CommandLine.ExitCode.SOFTWARE;
    }

    static void printSettings(CommandContext terminal, Map<?, ?> status) {
        if (!status.containsKey("Location")) {
            terminal.out().println("No backup repository is configured; see: skep backup configure --help");
            return;
        }
        Duration interval = Duration.ofSeconds(Long.parseLong(JsonFields.text(status, "IntervalSeconds")));
        terminal.out().println("Repository: " + JsonFields.text(status, "Location"));
        terminal.out()
                .println("Schedule:   "
                        + (interval.isZero()
                                ? "none"
                                : "every " + interval.toString().substring(2).toLowerCase(Locale.ROOT) + ", next at "
                                        + JsonFields.text(status, "NextRun")));
        terminal.out()
                .println("Retention:  last %s, %s daily, %s weekly, %s monthly"
                        .formatted(
                                JsonFields.text(status, "KeepLast"),
                                JsonFields.text(status, "KeepDaily"),
                                JsonFields.text(status, "KeepWeekly"),
                                JsonFields.text(status, "KeepMonthly")));
    }
}
