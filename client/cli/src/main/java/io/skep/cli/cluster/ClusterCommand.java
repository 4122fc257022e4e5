package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep cluster}: installs, changes and upgrades a cluster from a file, over ssh. */
@Command(
        name = "cluster",
        description = "Install, change and upgrade a cluster from the file cluster.yaml, over ssh.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep cluster init oak elm pi@192.168.1.13",
        mixinStandardHelpOptions = true)
public final class ClusterCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private ClusterCommand() {}

    /** Takes the unescaped streams, because the progress display moves the cursor. */
    public static CommandLine commandLine(CommandContext raw) {
        return new CommandLine(new ClusterCommand())
                .addSubcommand(new ClusterInitCommand(raw))
                .addSubcommand(new ClusterPlanCommand(raw))
                .addSubcommand(new ClusterApplyCommand(raw))
                .addSubcommand(new CommandLine(new ClusterAddCommand(raw)).setCaseInsensitiveEnumValuesAllowed(true))
                .addSubcommand(new ClusterStatusCommand(raw.escaping()))
                .addSubcommand(new ClusterTestCommand(raw))
                .addSubcommand(new ClusterConnectCommand(raw))
                .addSubcommand(new ClusterRebootCommand(raw))
                .addSubcommand(new ClusterShutdownCommand(raw))
                .addSubcommand(new CommandLine(new ClusterAdoptCommand(raw)).setCaseInsensitiveEnumValuesAllowed(true))
                .addSubcommand(new ClusterLeaveCommand(raw))
                .addSubcommand(new ClusterResetCommand(raw));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
