package io.skep.cli.node;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep node}: the commands on nodes. */
@Command(
        name = "node",
        description = "List, pause, drain, label and remove nodes, and rebalance their tasks.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep node rebalance --dry-run",
        mixinStandardHelpOptions = true)
public final class NodeCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private NodeCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new NodeCommand())
                .addSubcommand(new NodeSubcommands.ListNodes(terminal))
                .addSubcommand(new NodeSubcommands.Pause(terminal))
                .addSubcommand(new NodeSubcommands.Resume(terminal))
                .addSubcommand(new NodeSubcommands.Drain(terminal))
                .addSubcommand(new NodeSubcommands.Label(terminal))
                .addSubcommand(new NodeSubcommands.Promote(terminal))
                .addSubcommand(new NodeSubcommands.Demote(terminal))
                .addSubcommand(new NodeSubcommands.Remove(terminal))
                .addSubcommand(new NodeSubcommands.Prune(terminal))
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
