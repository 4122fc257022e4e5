package io.skep.cli.notify;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep notify}: the cluster's notification channels. */
@Command(
        name = "notify",
        description = "Send the cluster's problems to ntfy, a webhook or a mailbox.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep notify add phone ntfy https://ntfy.example.org/cluster",
        mixinStandardHelpOptions = true)
public final class NotifyCommand implements Runnable {

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private NotifyCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new NotifyCommand())
                .addSubcommand(new NotifyAddCommand(terminal))
                .addSubcommand(new NotifyListCommand(terminal))
                .addSubcommand(new NotifyRemoveCommand(terminal))
                .addSubcommand(new NotifyTestCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
