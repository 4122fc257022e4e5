package io.skep.cli.backup;

import io.skep.cli.cluster.KnownClusters;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import io.skep.common.JsonView;
import java.io.IOException;
import java.time.Duration;
import java.time.LocalTime;
import java.time.format.DateTimeParseException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep backup configure}: sets the restic repository, the schedule and the retention. */
@Command(
        name = "configure",
        description = {
            "Set the restic repository for volumes, the registry and the cluster state, and their schedule.",
            "A missing repository is created. Settings that you omit keep their values."
        },
        footer = "skep backup configure --repository /mnt/backup/skep --every 6h",
        mixinStandardHelpOptions = true)
final class BackupConfigureCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private RepositoryOptions repository = new RepositoryOptions();

    @Option(
            names = "--every",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Time between backups; 0 for no schedule (at first: 24h)")
    private @Nullable Duration interval;

    @Option(
            names = "--start",
            paramLabel = "HH:MM",
            description = "A time of day in UTC at which one starts (at first: 03:00)")
    private @Nullable String start;

    @Option(
            names = "--check-every",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Time between the checks that follow scheduled backups; 0 for none (at first: 168h)")
    private @Nullable Duration checkInterval;

    @Option(names = "--keep-last", paramLabel = "N", description = "Keep the last N backups (at first: 3)")
    private @Nullable Integer keepLast;

    @Option(names = "--keep-daily", paramLabel = "N", description = "Keep one backup for each of N days (at first: 7)")
    private @Nullable Integer keepDaily;

    @Option(names = "--keep-weekly", paramLabel = "N", description = "Keep one for each of N weeks (at first: 4)")
    private @Nullable Integer keepWeekly;

    @Option(names = "--keep-monthly", paramLabel = "N", description = "Keep one for each of N months (at first: 6)")
    private @Nullable Integer keepMonthly;

    @Option(
            names = "--max-downtime",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Fail a volume's backup rather than pause or stop its tasks for longer (at first: 10m)")
    private @Nullable Duration downtime;

    @Option(
            names = "--disable",
            description = "Stop backing up, and forget the settings. The repository is not changed")
    private boolean disable;

    BackupConfigureCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Map<String, Object> request = new HashMap<>();
        put(request, "IntervalSeconds", interval == null ? null : interval.toSeconds());
        put(request, "OffsetSeconds", start == null ? null : secondOfDay(start));
        put(request, "CheckIntervalSeconds", checkInterval == null ? null : checkInterval.toSeconds());
        put(request, "KeepLast", keepLast);
        put(request, "KeepDaily", keepDaily);
        put(request, "KeepWeekly", keepWeekly);
        put(request, "KeepMonthly", keepMonthly);
        put(request, "MaxDowntimeSeconds", downtime == null ? null : downtime.toSeconds());
        put(request, "Repository", repository.read(terminal, true));
        if (disable && !request.isEmpty()) {
            throw new IOException("--disable takes no other settings");
        }
        request.put("Disable", disable);
        JsonView status = daemon.api().post(BackupCommand.PATH, request);
        if (status.flag("Created")) {
            terminal.out().println("There was no repository at that location, so a new, empty one was created.");
        }
        BackupStatusCommand.printSettings(terminal, status);
        if (request.containsKey("Repository")) {
            terminal.out().println("Keep the password outside the cluster: nothing can be restored without it.");
            terminal.out().println("Make the first backup now with: skep backup run");
        }
        ResponseText.printWarnings(terminal, status);
        KnownClusters.of(terminal).remember(daemon.api());
        return CommandLine.ExitCode.OK;
    }

    private static void put(Map<String, Object> request, String name, @Nullable Object value) {
        if (value != null) {
            request.put(name, value);
        }
    }

    private static int secondOfDay(String time) throws IOException {
        try {
            return LocalTime.parse(time.indexOf(':') == 1 ? "0" + time : time).toSecondOfDay();
        } catch (DateTimeParseException e) {
            throw new IOException("invalid --start \"" + time + "\": expected a time of day such as 03:00", e);
        }
    }
}
