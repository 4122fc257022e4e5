package io.skep.cli.backup;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.DrillReport;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.status.WhyCommand;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.GoDuration;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep backup status}: shows what each app would lose, and the backup settings. */
@Command(
        name = "status",
        description = {
            "Show what the loss of its machine would cost each app now, and the repository and the schedule.",
            "Exits with 1 if a backup failed, is overdue or suspect, or lacks data that you have not excluded."
        },
        footer = "skep backup status",
        mixinStandardHelpOptions = true)
final class BackupStatusCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private RepositoryName name = new RepositoryName();

    BackupStatusCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView json = daemon.api().json(BackupRoutes.STATUS.at().withQuery(name.query()));
        BackupOverview status = BackupRoutes.STATUS.response().read(json);
        int code = status.steps().stream()
                                .noneMatch(step -> !step.error().isEmpty()
                                        || step.overdue()
                                        || !step.suspicion().isEmpty())
                        && (name.isGiven()
                                || status.repositories().stream()
                                        .allMatch(each -> each.problem().isEmpty()))
                        && apps(status).stream().allMatch(app -> app.missing().isEmpty() || app.lastBackup() == null)
                ? CommandLine.ExitCode.OK
                : CommandLine.ExitCode.SOFTWARE;
        if (format.isJson()) {
            terminal.printJson(json);
            return code;
        }

        printSettings(terminal, status);
        printRepositories(status.repositories());
        printApps(apps(status));
        List<String> notes = new ArrayList<>();
        apps(status).forEach(app -> notes.addAll(notes(app)));
        status.steps().forEach(step -> problem(step).ifPresent(problem -> notes.add(step.name() + ": " + problem)));
        if (!notes.isEmpty()) {
            terminal.out().println();
            notes.forEach(note -> terminal.out().println(printable(note)));
        }
        printHints(status.mounts());
        return code;
    }

    private static List<BackupOverview.App> apps(BackupOverview status) {
        return Objects.requireNonNullElse(status.apps(), List.of());
    }

    private void printRepositories(List<BackupOverview.Repository> repositories) {
        if (repositories.size() < 2) {
            return;
        }
        List<List<String>> rows = new ArrayList<>(List.of(List.of("NAME", "REPOSITORY", "LAST BACKUP", "STATUS")));
        repositories.forEach(each -> rows.add(List.of(
                printable(each.name()),
                printable(each.location()) + (each.appendOnly() ? " (append-only)" : ""),
                Objects.toString(each.lastBackup(), "never"),
                each.problem().isEmpty() ? each.lastBackup() == null ? "waiting" : "ok" : printable(each.problem()))));
        terminal.out().println();
        TextTable.lines(rows).forEach(terminal.out()::println);
    }

    private void printApps(List<BackupOverview.App> apps) {
        if (apps.isEmpty()) {
            return;
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("APP", "LAST BACKUP", "SIZE", "LAST DRILL", "A LOSS NOW WOULD COST"));
        for (BackupOverview.App app : apps) {
            DrillReport drill = app.drill();
            rows.add(List.of(
                    printable(app.name()),
                    Objects.toString(app.lastBackup(), "never"),
                    app.bytes() == 0 ? "-" : ByteSizes.format(app.bytes()),
                    Objects.toString(drill == null ? null : drill.lastPassed(), "never"),
                    app.lastBackup() == null
                            ? "everything"
                            : "the changes since then" + (app.missing().isEmpty() ? "" : ", and what is missing")));
        }
        terminal.out().println();
        TextTable.lines(rows).forEach(terminal.out()::println);
    }

    private static List<String> notes(BackupOverview.App app) {
        List<String> notes = new ArrayList<>();
        app.leftOut()
                .forEach(part -> notes.add(
                        (app.missing().contains(part) ? "Missing in " : "Left out of ") + app.name() + ": " + part));
        if (!app.severalMoments().isEmpty()) {
            notes.add("The backup of " + app.name() + " has several moments: " + app.severalMoments());
        }
        DrillReport drill = app.drill();
        if (drill != null && drill.result() != DrillReport.Result.PASSED) {
            notes.add(BackupDrillCommand.describe(app.name(), drill));
        }
        return notes;
    }

    private static Optional<String> problem(BackupOverview.Step step) {
        if (step.running()) {
            return Optional.of("running");
        } else if (!step.error().isEmpty()) {
            return Optional.of("failed: " + step.error());
        } else if (step.overdue()) {
            return Optional.of("overdue");
        } else if (!step.suspicion().isEmpty()) {
            return Optional.of("suspect: it " + step.suspicion() + "; see skep status");
        } else if (step.noFiles()) {
            return Optional.of("it has no files");
        }
        return step.oldDump() ? Optional.of("its dump is older: the service was stopped") : Optional.empty();
    }

    private void printHints(List<BackupOverview.Mount> mounts) {
        for (BackupOverview.Mount mount : mounts) {
            if (!mount.hints().isEmpty()) {
                terminal.out().println();
                terminal.out()
                        .println(printable(mount.target()) + " of service " + printable(mount.service()) + " ("
                                + printable(mount.source()) + ") is unprotected");
                WhyCommand.printHints(mount.hints(), terminal.out());
            }
        }
    }

    private static String every(Duration interval) {
        return "every "
                + GoDuration.format(TimeUnit.NANOSECONDS.convert(interval)).replaceFirst("(?<=[hm])(0m)?0s$", "");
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
                        + (interval.isZero() ? "none" : every(interval) + ", next at " + nextRun(status)));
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
        if (status.appendOnly()) {
            terminal.out()
                    .println(
                            "The repository is append-only, so no node can delete a backup, and Skep removes no old ones.");
            terminal.out()
                    .println("To free their space, run this on its server: skep backup ls --expired"
                            + (status.repositories().size() > 1 ? " --name " + printable(status.name()) : "")
                            + " | xargs -r restic --repo DIRECTORY forget --prune");
        }
    }

    private static String nextRun(BackupOverview status) {
        Instant next = Objects.requireNonNull(status.nextRun());
        ZonedDateTime local = next.atZone(ZoneId.of(status.timeZone().isEmpty() ? "UTC" : status.timeZone()));
        return local.getOffset().equals(ZoneOffset.UTC)
                ? next.toString()
                : next + " (" + local.toLocalTime() + " in " + local.getZone() + ")";
    }
}
