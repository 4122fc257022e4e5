package io.skep.cli.volume;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.backup.BackupSnapshots;
import io.skep.apitypes.backup.VolumeRestorePreview;
import io.skep.apitypes.backup.VolumeRestoreReport;
import io.skep.apitypes.volume.RestoredVolumeFile;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeFileQuery;
import io.skep.apitypes.volume.VolumeFileRoutes;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.TimeConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep volume restore}: replaces a volume's data with a backup. */
@Command(
        name = "restore",
        description = {
            "Restore a volume from the backup repository, and restart its tasks on that data.",
            "The old data is kept in the volume NAME.replaced-TIME, or beside a bind's source.",
            VolumeTasks.HELP
        },
        footer = "skep volume restore shop_data --at 2026-03-01 --to elm",
        mixinStandardHelpOptions = true)
final class VolumeRestoreCommand implements Callable<Integer>, MayLoseData {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", description = "Volume name or host path")
    private String name = "";

    @Option(
            names = "--at",
            paramLabel = "TIME",
            converter = VolumeFileOptions.BackupTime.class,
            description = TimeConverter.HELP)
    private String at = VolumeFileOptions.BackupTime.LATEST;

    @Option(
            names = "--path",
            paramLabel = "PATH",
            description =
                    "Restore only this file or directory, keep the present one outside the volume, and restart nothing. Not for the files of a database")
    private @Nullable String path;

    @Option(names = "--to", paramLabel = "NODE", description = "Node that gets the volume (default: its owner)")
    private String node = "";

    @Option(
            names = "--cluster",
            paramLabel = "ID",
            description = "The cluster that made the backup (default: this one)")
    private String cluster = "";

    @Option(names = "--dry-run", description = "Show the backup and what it would replace, and change nothing")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask after a warning, such as that another version of the app has written the backup")
    private boolean yes;

    VolumeRestoreCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public List<DataLoss> losses() {
        return List.of(DataLoss.of(DataLoss.Kind.WRITES_SINCE_BACKUP, name));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        name = new VolumeNames(terminal, daemon.api()).resolve(name);
        if (dryRun) {
            printPlan();
            return CommandLine.ExitCode.OK;
        } else if (path != null) {
            restorePath(path);
            return CommandLine.ExitCode.OK;
        }
        List<String> shown = confirmWarnings();
        VolumeRestoreReport.Request request = new VolumeRestoreReport.Request(
                node, at.equals(VolumeFileOptions.BackupTime.LATEST) ? "" : at, cluster);
        VolumeRestoreReport response =
                daemon.api().call(BackupRoutes.RESTORE_VOLUME.at(name).withBody(request));
        terminal.out()
                .println("Restored volume " + name + " on node " + printable(response.node()) + " from "
                        + ResponseText.describeSnapshot(response.snapshot(), response.time()) + ".");
        ResponseText.printWarnings(
                terminal,
                response.warnings().stream()
                        .filter(warning -> !shown.contains(warning))
                        .toList());
        VolumeTasks.await(terminal, daemon, List.of(name));
        return CommandLine.ExitCode.OK;
    }

    private void restorePath(String file) throws IOException {
        if (!node.isEmpty()) {
            throw new IOException("--path restores into the live volume, wherever that is; omit --to");
        }
        RestoredVolumeFile response =
                daemon.api().call(VolumeFileRoutes.RESTORE.at(name).withQuery(new VolumeFileQuery(file, at, cluster)));
        terminal.out()
                .println("Restored " + file + " in volume " + name + " from "
                        + ResponseText.describeSnapshot(response.snapshot(), response.time()) + ".");
        ResponseText.printOldData(terminal, response);
    }

    private VolumeRestorePreview preview() throws IOException {
        return daemon.api()
                .call(BackupRoutes.PREVIEW_VOLUME_RESTORE
                        .at(name)
                        .withQuery(new VolumeRestorePreview.Query(node, at, cluster)));
    }

    private void printPlan() throws IOException {
        if (path != null) {
            throw new IOException(
                    "--path and --dry-run exclude each other; to see a backup's files, use skep volume files --at");
        }
        VolumeRestorePreview plan = preview();
        if (!plan.error().isEmpty()) {
            throw new IOException(plan.error());
        }
        VolumeDetails volume = daemon.api().find(VolumeRoutes.INSPECT.at(name));
        terminal.present(
                new CommandPlan.VolumeRestore(
                        name,
                        volume == null ? "" : volume.hostPath(),
                        plan.node(),
                        Objects.requireNonNull(plan.backup()),
                        volume == null ? List.of() : volume.services(),
                        plan.hasCopy()),
                VolumeRestoreCommand::lines);
        ResponseText.printWarnings(terminal, plan.warnings());
    }

    private static List<String> lines(CommandPlan.VolumeRestore plan) {
        BackupSnapshots.Snapshot backup = plan.backup();
        List<String> lines = new ArrayList<>();
        lines.add(printable("Would restore " + (plan.hostPath().isEmpty() ? "volume " + plan.volume() : plan.hostPath())
                + " on node " + plan.node() + " from "
                + ResponseText.describeSnapshot(backup.snapshot(), backup.time())
                + "."));
        if (!plan.services().isEmpty()) {
            lines.add("The tasks of " + String.join(", ", plan.services())
                    + " restart on that data, without the changes since.");
        }
        if (plan.keepsOldData()) {
            lines.add("The present data is kept as old data until you delete it.");
        }
        return lines;
    }

    private List<String> confirmWarnings() throws IOException {
        VolumeRestorePreview preview;
        try {
            preview = preview();
        } catch (ApiStatusException _) {
            // The restore itself reports the cause.
            return List.of();
        }
        ResponseText.printWarnings(terminal, preview.warnings());
        terminal.err().flush();
        if (!yes && !preview.warnings().isEmpty() && preview.error().isEmpty()) {
            Confirmation.require(terminal, "nothing was restored");
        }
        return preview.warnings();
    }
}
