package io.skep.cli.backup;

import io.skep.apitypes.backup.BackupConfiguration;
import io.skep.apitypes.backup.BackupInventory;
import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.cli.cluster.KnownClusters;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.ResponseText;
import io.skep.common.text.ByteSizes;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Duration;
import java.time.LocalTime;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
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
            "Set the restic repository and the schedule, and show what the backups will save.",
            "A missing repository is created. Settings that you omit keep their values.",
            "With --name, it adds or changes a further repository, which has its own schedule and retention."
        },
        footer = "skep backup configure --repository /mnt/backup/skep --every 6h",
        mixinStandardHelpOptions = true)
final class BackupConfigureCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private RepositoryName name = new RepositoryName();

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
            description = "A time of day at which one starts (at first: 03:00)")
    private @Nullable String start;

    @Option(
            names = "--time-zone",
            paramLabel = "ZONE",
            description = "The time zone of that time, such as Australia/Sydney (at first: the manager's)")
    private String timeZone = "";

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
            description = "Start each app from its backup in scratch space this often; 0 for never (at first: 720h)")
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
            description =
                    "Stop backing up, to all repositories or the one of --name, and forget the settings. No repository is changed")
    private boolean disable;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask before another repository takes the place of one that has backups")
    private boolean confirmed;

    BackupConfigureCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        // An invalid time fails before the prompt for the password.
        Long offsetSeconds = start == null ? null : secondOfDay(start);
        RepositoryAccess access = repository.read(terminal, true);
        if (name.isGiven()) {
            var _ = name.status(daemon.api());
        }
        if (access != null && !confirmed) {
            confirmChange(access);
        }
        BackupConfiguration request = new BackupConfiguration(
                access,
                seconds(interval),
                offsetSeconds,
                timeZone,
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
        BackupOverview status = daemon.api()
                .call(BackupRoutes.CONFIGURE.at().withQuery(name.query()).withBody(request));
        if (status.created()) {
            terminal.out().println("There was no repository at that location, so a new, empty one was created.");
        }
        BackupStatusCommand.printSettings(terminal, status);
        if (request.repository() != null) {
            printInventory();
            terminal.out().println("Keep the password outside the cluster: nothing can be restored without it.");
            terminal.out().println("Make the first backup now with: skep backup run");
        }
        ResponseText.printWarnings(terminal, status.warnings());
        KnownClusters.of(terminal).remember(daemon.api());
        return CommandLine.ExitCode.OK;
    }

    private void confirmChange(RepositoryAccess next) throws IOException {
        BackupOverview now = name.status(daemon.api());
        if (!now.location().equals(next.location())
                && now.steps().stream().anyMatch(step -> step.lastSuccess() != null)) {
            terminal.out()
                    .println(
                            "The backups are in " + JsonFields.printable(now.location())
                                    + ". They stay there, but Skep cannot restore them until you name that repository again. To back up to both, add --name NAME.");
            Confirmation.require(terminal, "the repository was not changed");
        }
    }

    private void printInventory() throws IOException {
        BackupInventory inventory;
        try {
            inventory = daemon.api().call(BackupRoutes.INVENTORY.at());
        } catch (ApiStatusException e) {
            // The repository is set all the same, as on a manager that has yet to be upgraded.
            ResponseText.printWarnings(
                    terminal, List.of("failed to list what the backups will save: " + e.getMessage()));
            return;
        }
        List<List<String>> rows = new ArrayList<>(List.of(List.of("APP", "SIZE", "DATA")));
        inventory
                .items()
                .forEach(item -> rows.add(List.of(
                        JsonFields.printable(item.app()),
                        item.saved() ? ByteSizes.format(item.bytes()) : item.missing() ? "undecided" : "left out",
                        JsonFields.printable(item.source()))));
        terminal.out().println();
        TextTable.lines(rows).forEach(terminal.out()::println);
        terminal.out().println();
        terminal.out()
                .println("Each run saves this and the images. To leave something out, run: skep backup exclude PATH");
        ResponseText.printWarnings(terminal, inventory.warnings());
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
