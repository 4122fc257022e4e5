package io.skep.cli.daemon;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep daemon}: inspects skepd on this host. */
@Command(
        name = "daemon",
        description = "Inspect the configuration of skepd on this host.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep daemon config",
        mixinStandardHelpOptions = true)
public final class DaemonCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private DaemonCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new DaemonCommand()).addSubcommand(new DaemonConfigCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
