package io.skep.cli.backup;

import io.skep.apitypes.backup.BackupConfiguration;
import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.cli.cluster.KnownClusters;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import java.io.IOException;
import java.time.Duration;
import java.time.LocalTime;
import java.time.format.DateTimeParseException;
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

    @Option(
            names = "--drill-every",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description =
                    "Start each app from its backup in scratch space this often, such as 720h; 0 for never (at first: 0)")
    private @Nullable Duration drillInterval;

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
        // An invalid time fails before the prompt for the password.
        Long offsetSeconds = start == null ? null : secondOfDay(start);
        BackupConfiguration request = new BackupConfiguration(
                repository.read(terminal, true),
                seconds(interval),
                offsetSeconds,
                seconds(checkInterval),
                seconds(drillInterval),
                count(keepLast),
                count(keepDaily),
                count(keepWeekly),
                count(keepMonthly),
                seconds(downtime),
                disable);
        if (disable && !request.equals(BackupConfiguration.DISABLE)) {
            throw new IOException("--disable takes no other settings");
        }
        BackupOverview status = daemon.api().call(BackupRoutes.CONFIGURE.at().withBody(request));
        if (status.created()) {
            terminal.out().println("There was no repository at that location, so a new, empty one was created.");
        }
        BackupStatusCommand.printSettings(terminal, status);
        if (request.repository() != null) {
            terminal.out().println("Keep the password outside the cluster: nothing can be restored without it.");
            terminal.out().println("Make the first backup now with: skep backup run");
        }
        ResponseText.printWarnings(terminal, status.warnings());
        KnownClusters.of(terminal).remember(daemon.api());
        return CommandLine.ExitCode.OK;
    }

    private static @Nullable Long seconds(@Nullable Duration option) {
        return option == null ? null : option.toSeconds();
    }

    private static @Nullable Long count(@Nullable Integer option) {
        return option == null ? null : option.longValue();
    }

    private static long secondOfDay(String time) throws IOException {
        try {
            return LocalTime.parse(time.indexOf(':') == 1 ? "0" + time : time).toSecondOfDay();
        } catch (DateTimeParseException e) {
            throw new IOException("invalid --start \"" + time + "\": expected a time of day such as 03:00", e);
        }
    }
}
