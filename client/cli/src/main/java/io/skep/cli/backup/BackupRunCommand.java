package io.skep.cli.backup;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.BackupRunReport;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import io.skep.cli.volume.VolumeNames;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.dashboard.report.CommandEvent;
import io.skep.dashboard.report.CommandPlan;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep backup run}: backs up to the repository now. */
@Command(
        name = "run",
        description = {
            "Back up all apps, their hosts and the cluster state to the repository now.",
            "Exits with 1 if anything is missing that you have not excluded."
        },
        footer = {"skep backup run", "skep backup run shop_data"},
        mixinStandardHelpOptions = true)
final class BackupRunCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private RepositoryName name = new RepositoryName();

    @Parameters(arity = "0..*", paramLabel = "VOLUME", description = "Back up only these apps, volumes or host paths")
    private List<String> volumes = new ArrayList<>();

    @Option(names = "--dry-run", description = "Show the steps and the repository, and back up nothing")
    private boolean dryRun;

    BackupRunCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    private void preview() throws IOException {
        if (format.isJson()) {
            throw new IOException("--dry-run prints only text; use skep backup status --format json");
        }
        BackupOverview status = name.status(daemon.api());
        if (status.location().isEmpty()) {
            throw new IOException("no backup repository is configured; see skep backup configure");
        }
        List<String> steps = volumes.isEmpty()
                ? status.steps().stream()
                        .map(BackupOverview.Step::name)
                        .filter(step -> !step.equals("check"))
                        .toList()
                : new VolumeNames(terminal, daemon.api())
                        .expand(volumes).stream()
                                .map(volume -> "volume " + volume)
                                .toList();
        terminal.present(
                new CommandPlan.Backup(
                        name.isGiven() || status.repositories().size() < 2
                                ? status.location()
                                : status.repositories().stream()
                                        .map(BackupOverview.Repository::location)
                                        .collect(Collectors.joining(" and ")),
                        steps),
                BackupRunCommand::lines);
    }

    private static List<String> lines(CommandPlan.Backup plan) {
        List<String> lines = new ArrayList<>(List.of("Would back up to " + printable(plan.location()) + ":"));
        plan.steps().forEach(step -> lines.add("  " + printable(step)));
        lines.add("An app that writes meanwhile pauses for a moment, unless the label " + SkepLabel.BACKUP.key()
                + " says otherwise.");
        return lines;
    }

    @Override
    public Integer call() throws IOException {
        if (dryRun) {
            preview();
            return CommandLine.ExitCode.OK;
        }
        JsonView json = daemon.api()
                .json(BackupRoutes.RUN
                        .at()
                        .withQuery(name.query())
                        .withBody(
                                new BackupRunReport.Request(new VolumeNames(terminal, daemon.api()).expand(volumes))));
        BackupRunReport response = BackupRoutes.RUN.response().read(json);
        if (format.isJson()) {
            terminal.printJson(json);
            return response.steps().stream().allMatch(step -> step.error().isEmpty())
                    ? CommandLine.ExitCode.OK
                    : CommandLine.ExitCode.SOFTWARE;
        }

        int code = CommandLine.ExitCode.OK;
        for (BackupRunReport.Step step : response.steps()) {
            String title = printable(step.name());
            if (!step.error().isEmpty()) {
                terminal.fail(title + ": " + printable(step.error()));
                code = CommandLine.ExitCode.SOFTWARE;
            } else {
                terminal.report(new CommandEvent.BackedUp(step.name()));
                String snapshot = printable(step.snapshot());
                terminal.out()
                        .println(title + ": "
                                + (snapshot.isEmpty()
                                        ? "done"
                                        : "snapshot " + snapshot.substring(0, Math.min(8, snapshot.length()))));
            }
        }
        ResponseText.printWarnings(terminal, response.warnings());
        return code;
    }
}
