package io.skep.cli.node;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep node}: the node operations that the docker CLI lacks. */
@Command(
        name = "node",
        description =
                "Rebalance tasks, preview drains and losses, and set how the cluster reacts to nodes that come and go.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep node rebalance --dry-run",
        mixinStandardHelpOptions = true)
public final class NodeCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private NodeCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new NodeCommand())
                .addSubcommand(new NodePolicyCommand(terminal))
                .addSubcommand(new NodePreviewDrainCommand(terminal))
                .addSubcommand(new NodePreviewLossCommand(terminal))
                .addSubcommand(new RebalanceCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
