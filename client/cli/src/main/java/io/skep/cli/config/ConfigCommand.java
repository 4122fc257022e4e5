package io.skep.cli.config;

import io.skep.cli.command.CommandContext;
import io.skep.cli.secret.SecretCommand;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep config}: manages the configs of services. */
@Command(
        name = "config",
        description = "Create, list, rotate and remove configs.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep config rotate nginx_conf nginx.conf",
        mixinStandardHelpOptions = true)
public final class ConfigCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private ConfigCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return SecretCommand.withVersions(new CommandLine(new ConfigCommand()), terminal, "config");
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
