package io.skep.cli.volume;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.RouteCall;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.transfer.TransferConnection;
import io.skep.common.volume.OldDataAdvice;
import java.io.IOException;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep volume}: manages the volumes of all nodes. Each subcommand is a class of its own. */
@Command(
        name = "volume",
        description = {
            "Manage the volumes of all nodes.",
            "A pinned volume has an owner node, and its tasks run only there.",
            "In a project's directory, a name can also be a volume of its Compose file, or a path such as ./data."
        },
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep volume ls",
        mixinStandardHelpOptions = true)
public final class VolumeCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private VolumeCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new VolumeCommand())
                .addSubcommand(new VolumeAdoptCommand(terminal))
                .addSubcommand(new VolumeCreateCommand(terminal))
                .addSubcommand(new VolumeDownloadCommand(terminal))
                .addSubcommand(new VolumeExportCommand(terminal))
                .addSubcommand(new VolumeFilesCommand(terminal))
                .addSubcommand(new VolumeImportCommand(terminal))
                .addSubcommand(new VolumeInspectCommand(terminal))
                .addSubcommand(new VolumeListCommand(terminal))
                .addSubcommand(new VolumeMoveCommand(terminal))
                .addSubcommand(new VolumePolicyCommand(terminal))
                .addSubcommand(new VolumeReleaseCommand(terminal))
                .addSubcommand(new VolumeRenameCommand(terminal))
                .addSubcommand(new VolumeReplicateCommand(terminal))
                .addSubcommand(new VolumeRepairCommand(terminal))
                .addSubcommand(new VolumeRestoreCommand(terminal))
                .addSubcommand(new VolumeRemoveCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    /** Rejects a name that would select another endpoint. */
    static String checkedName(String name) throws IOException {
        if (name.isEmpty() || name.contains("/")) {
            throw new IOException("invalid volume name \"" + name + "\"; see \"skep volume ls\"");
        }
        return name;
    }

    /** Starts an import or export, and prints the node's progress and warnings. */
    static TransferConnection transfer(CommandContext terminal, DaemonClient daemon, RouteCall<?, ?, ?> call)
            throws IOException {
        return TransferConnection.open(
                daemon::connect,
                call.uri(),
                line -> terminal.out().println("  " + line),
                text -> terminal.err().println("WARNING: " + text));
    }

    static void printStaleCopies(CommandContext terminal, String name, List<String> nodes) {
        for (String node : nodes) {
            terminal.out()
                    .println("Node " + printable(node)
                            + " keeps the old data, which no task uses. To return to it, run: "
                            + OldDataAdvice.adoptCommand(name, printable(node)));
        }
    }
}
