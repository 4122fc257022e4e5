package io.skep.cli.stack;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep stack}: deploys Compose files. Each subcommand is a class of its own. */
@Command(
        name = "stack",
        description = {
            "List, deploy, protect and roll back stacks.",
            "The result is an ordinary stack, also for docker stack."
        },
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep stack deploy",
        mixinStandardHelpOptions = true)
public final class StackCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private StackCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new StackCommand())
                .addSubcommand(new StackConfigCommand(terminal))
                .addSubcommand(new StackDeployCommand(terminal))
                .addSubcommand(new StackDiffCommand(terminal))
                .addSubcommand(new StackFetchCommand(terminal))
                .addSubcommand(new StackListCommand(terminal))
                .addSubcommand(new StackTasksCommand(terminal))
                .addSubcommand(new StackRemoveCommand(terminal))
                .addSubcommand(new StackHistoryCommand(terminal))
                .addSubcommand(new StackRollbackCommand(terminal))
                .addSubcommand(new StackFollowCommand(terminal))
                .addSubcommand(new StackFollowingCommand(terminal))
                .addSubcommand(new StackSyncCommand(terminal))
                .addSubcommand(new StackUnfollowCommand(terminal))
                .addSubcommand(new StackRecipientCommand(terminal))
                .setCaseInsensitiveEnumValuesAllowed(true);
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
