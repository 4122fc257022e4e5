package io.skep.cli.user;

import io.skep.cli.command.CommandContext;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep user}: people and their credentials. */
@Command(
        name = "user",
        description = "Manage people: their roles, passkeys, files and tokens.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep user add anna --role operator",
        mixinStandardHelpOptions = true)
public final class UserCommand implements Runnable {

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private UserCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new UserCommand())
                .addSubcommand(new UserAddCommand(terminal))
                .addSubcommand(new UserInviteCommand(terminal))
                .addSubcommand(new UserImportCommand(terminal))
                .addSubcommand(new UserTokenCommand(terminal))
                .addSubcommand(new UserListCommand(terminal))
                .addSubcommand(new UserRoleCommand(terminal))
                .addSubcommand(new UserRenameCommand(terminal))
                .addSubcommand(new UserRemoveCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
