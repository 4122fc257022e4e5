package io.skep.cli.proxy;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep proxy acme}: the ACME settings. */
@Command(
        name = "acme",
        description = "Manage certificates from Let's Encrypt or another ACME CA.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep proxy acme status",
        mixinStandardHelpOptions = true)
final class AcmeCommand implements Runnable {

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private AcmeCommand() {}

    static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new AcmeCommand())
                .addSubcommand(new AcmeSetCommand(terminal))
                .addSubcommand(new AcmeUnsetCommand(terminal))
                .addSubcommand(new AcmeStatusCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
