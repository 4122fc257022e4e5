package io.skep.cli.backup;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.BackupRunReport;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import io.skep.cli.volume.VolumeNames;
import io.skep.common.JsonView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep backup run}: backs up to the repository now. */
@Command(
        name = "run",
        description =
                "Back up all pinned and shared volumes, the registry and the cluster state to the repository now.",
        footer = {"skep backup run", "skep backup run shop_data"},
        mixinStandardHelpOptions = true)
final class BackupRunCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(arity = "0..*", paramLabel = "VOLUME", description = "Back up only these volumes or host paths")
    private List<String> volumes = new ArrayList<>();

    BackupRunCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView json = daemon.api()
                .json(BackupRoutes.RUN
                        .at()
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
            String name = printable(step.name());
            if (!step.error().isEmpty()) {
                terminal.err().println("skep: " + name + ": " + printable(step.error()));
                code = CommandLine.ExitCode.SOFTWARE;
            } else {
                String snapshot = printable(step.snapshot());
                terminal.out()
                        .println(name + ": "
                                + (snapshot.isEmpty()
                                        ? "done"
                                        : "snapshot " + snapshot.substring(0, Math.min(8, snapshot.length()))));
            }
        }
        ResponseText.printWarnings(terminal, response.warnings());
        return code;
    }
}
