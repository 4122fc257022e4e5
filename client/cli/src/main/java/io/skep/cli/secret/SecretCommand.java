package io.skep.cli.secret;

import io.skep.cli.command.CommandContext;
import java.io.IOException;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep secret}: manages secrets. */
@Command(
        name = "secret",
        description = "Create, list, rotate and remove secrets.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep secret rotate db_password password.txt",
        mixinStandardHelpOptions = true)
public final class SecretCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private SecretCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return withVersions(new CommandLine(new SecretCommand()), terminal, "secret");
    }

    /**
     * Adds the subcommands that secrets and configs have in common.
     *
     * @param kind "secret" or "config"
     */
    public static CommandLine withVersions(CommandLine parent, CommandContext terminal, String kind) {
        CommandLine rotate = new CommandLine(new RotateCommand(terminal, kind, System.in));
        rotate.getCommandSpec()
                .usageMessage()
                .description(
                        "Replace the content of a " + kind + " and update the services that use it.",
                        "The name and the path in the containers stay the same. If one service fails to update, all are"
                                + " rolled back. The rotation continues if this command is interrupted; repeat the command to follow it again.")
                .footer("skep " + kind + " rotate shop_settings settings.json");
        CommandLine versions = new CommandLine(new VersionsCommand(terminal, kind));
        versions.getCommandSpec()
                .usageMessage()
                .description("List the versions of a " + kind + " and the services that use them.")
                .footer("skep " + kind + " versions shop_settings");
        SecretSubcommands.addTo(parent, terminal, kind);
        return parent.addSubcommand(rotate).addSubcommand(versions);
    }

    /** Returns the name if it can be part of an API path. */
    static String validName(String kind, String name) throws IOException {
        if (name.isEmpty() || name.contains("/")) {
            throw new IOException("invalid " + kind + " name \"" + name + "\"; see \"skep " + kind + " ls\"");
        }
        return name;
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
