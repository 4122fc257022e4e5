package io.skep.cli;

import java.io.IOException;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/**
 * The entry point of {@code skep}. Exit codes: 0 for success, 1 for a failure or a failed check, 2 for invalid usage.
 * Errors are printed as one line on standard error.
 */
@Command(
        name = "skep",
        description = "Manage a Skep cluster. For services, stacks, nodes and containers, use the docker CLI.",
        synopsisSubcommandLabel = "COMMAND",
        mixinStandardHelpOptions = true,
        versionProvider = ClientVersion.class)
public final class Main implements Runnable {
    @Spec
    private CommandSpec spec;

    private Main() {
        this.spec = CommandSpec.create();
    }

    public static void main(String[] arguments) {
        System.exit(run(CommandContext.system(), arguments));
    }

    public static int run(CommandContext terminal, String... arguments) {
        int code = commandLine(terminal).execute(arguments);
        terminal.out().flush();
        terminal.err().flush();
        return code;
    }

    static CommandLine commandLine(CommandContext raw) {
        CommandContext terminal = raw.escaping();
        ErrorReporter failures = new ErrorReporter(raw.environment());
        return new CommandLine(new Main())
                .addSubcommand(AccessCommand.commandLine(terminal))
                .addSubcommand(BackupCommand.commandLine(terminal))
                .addSubcommand(CertsCommand.commandLine(terminal))
                .addSubcommand(ClusterCommand.commandLine(raw))
                .addSubcommand(new CompletionCommand(terminal))
                .addSubcommand(ConfigCommand.commandLine(terminal))
                .addSubcommand(new DevicesCommand(terminal))
                .addSubcommand(new DoctorCommand(terminal))
                .addSubcommand(JobCommand.commandLine(terminal))
                .addSubcommand(NetCommand.commandLine(terminal))
                .addSubcommand(NodeCommand.commandLine(terminal))
                .addSubcommand(new RebalanceCommand(terminal))
                .addSubcommand(RegistryCommand.commandLine(terminal))
                .addSubcommand(new RestoreCommand(terminal))
                .addSubcommand(SecretCommand.commandLine(terminal))
                .addSubcommand(new StatusCommand(terminal))
                .addSubcommand(new TopCommand(raw))
                .addSubcommand(StackCommand.commandLine(terminal))
                .addSubcommand(VolumeCommand.commandLine(terminal))
                .addSubcommand(new WhyCommand(terminal))
                .addSubcommand(new DashboardCommand(terminal, System.in))
                .addSubcommand("up", ofScript("Start a local multi-node cluster on this host."))
                .addSubcommand("down", ofScript("Remove the local cluster and all its data."))
                // Only help texts go here, which picocli colours with escape sequences.
                .setOut(raw.out())
                .setErr(terminal.err())
                .setUsageHelpAutoWidth(true)
                .setExecutionStrategy(failures::execute)
                .setParameterExceptionHandler(failures::reportUsageError)
                .setExecutionExceptionHandler(failures::reportFailure);
    }

    /** A subcommand that bin/skep implements. It gets here only from the client archive, which lacks the daemon. */
    private static CommandLine ofScript(String description) {
        Callable<Integer> unavailable = () -> {
            throw new IOException("the client archive cannot run a local cluster; install the Skep package on Linux");
        };
        CommandSpec command = CommandSpec.wrapWithoutInspection(unavailable);
        command.usageMessage().description(description);
        return new CommandLine(command);
    }

    @Override
    public void run() {
        PrintWriter out = spec.commandLine().getOut();
        spec.commandLine().usage(out);
    }
}
