package io.skep.cli.protect;

import io.skep.cli.command.CommandContext;
import java.util.List;
import java.util.function.ToIntFunction;
import picocli.CommandLine;

/** Adds this package's subcommands to {@code skep app}. */
public final class AppProtectionCommands {
    private AppProtectionCommands() {}

    /** Returns {@code app}. A stack's move runs other commands through {@code skep}, which returns their exit code. */
    public static CommandLine addTo(CommandLine app, CommandContext terminal, ToIntFunction<List<String>> skep) {
        return app.addSubcommand(new AppProtectCommand(terminal))
                .addSubcommand(new AppFailoverCommand(terminal))
                .addSubcommand(new AppFailbackCommand(terminal))
                .addSubcommand(new AppMoveCommand(terminal, skep));
    }
}
