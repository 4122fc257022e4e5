package io.skep.cli.app;

import io.skep.cli.command.CommandContext;
import java.util.List;
import java.util.function.ToIntFunction;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep app}. */
@Command(
        name = "app",
        description = "Watch and control apps: Compose projects, containers with a restart policy, and stacks.",
        synopsisSubcommandLabel = "COMMAND",
        footer = {"skep app ls", "skep app restart photos"},
        mixinStandardHelpOptions = true)
public final class AppCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private AppCommand() {}

    /** Returns the command. For stacks it runs other commands through {@code skep}, which returns their exit code. */
    public static CommandLine commandLine(CommandContext raw, ToIntFunction<List<String>> skep) {
        CommandContext terminal = raw.escaping();
        return new CommandLine(new AppCommand())
                .addSubcommand(new AppListCommand(terminal))
                .addSubcommand(new AppContainersCommand(terminal, skep))
                .addSubcommand(new AppLogsCommand(raw))
                .addSubcommand(new CommandLine(new AppExecCommand(terminal)).setStopAtPositional(true))
                .addSubcommand(new AppLifecycleCommand.Start(terminal, skep))
                .addSubcommand(new AppLifecycleCommand.Stop(terminal, skep))
                .addSubcommand(new AppLifecycleCommand.Restart(terminal, skep))
                .addSubcommand(new AppHistoryCommand(terminal))
                .addSubcommand(new AppRollbackCommand(terminal))
                .addSubcommand(new AppRestoreCommand(terminal, skep))
                .addSubcommand(new AppForgetCommand(terminal, skep))
                .addSubcommand(new AppNameCommand(terminal, skep))
                .addSubcommand(new AppProbeCommand(terminal, skep))
                .addSubcommand(new AppPolicyCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
