package io.skep.cli.proxy;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep proxy route}: routes to devices outside the cluster. */
@Command(
        name = "route",
        description = "Manage routes to devices outside the cluster, such as a NAS.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep proxy route ls",
        mixinStandardHelpOptions = true)
final class RouteCommand implements Runnable {

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private RouteCommand() {}

    static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new RouteCommand())
                .addSubcommand(new RouteAddCommand(terminal))
                .addSubcommand(new RouteListCommand(terminal))
                .addSubcommand(new RouteRemoveCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
