package io.skep.cli.proxy;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep proxy}: the HTTPS proxy. */
@Command(
        name = "proxy",
        description = "Manage the HTTPS proxy, which serves services by name.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep proxy up",
        mixinStandardHelpOptions = true)
public final class ProxyCommand implements Runnable {

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private ProxyCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new ProxyCommand())
                .addSubcommand(new ProxyUpCommand(terminal))
                .addSubcommand(new ProxyDownCommand(terminal))
                .addSubcommand(new ProxyStatusCommand(terminal))
                .addSubcommand(RouteCommand.commandLine(terminal))
                .addSubcommand(new ProxyCaCommand(terminal))
                .addSubcommand(AcmeCommand.commandLine(terminal))
                .addSubcommand(new ProxyRetryCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
