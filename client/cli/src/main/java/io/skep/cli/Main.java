package io.skep.cli;

import java.io.PrintWriter;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/**
 * The entry point of {@code skep}. Exit codes: 0 done, 1 it could not be done or a check found something, 2 it was
 * called in a wrong way. Errors are one line on standard error.
 */
@Command(
        name = "skep",
        description = "What the docker command does not do for a Skep cluster.",
        synopsisSubcommandLabel = "COMMAND",
        mixinStandardHelpOptions = true,
        versionProvider = Main.Version.class)
public final class Main implements Runnable {
    @Spec
    private CommandSpec spec;

    private Main() {
        this.spec = CommandSpec.create();
    }

    public static void main(String[] arguments) {
        System.exit(run(Terminal.system(), arguments));
    }

    static int run(Terminal terminal, String... arguments) {
        int code = commandLine(terminal).execute(arguments);
        terminal.out().flush();
        terminal.err().flush();
        return code;
    }

    static CommandLine commandLine(Terminal raw) {
        Terminal terminal = raw.escaping();
        return new CommandLine(new Main())
                .addSubcommand(AccessCommand.commandLine(terminal))
                .addSubcommand(CertsCommand.commandLine(terminal))
                .addSubcommand(ConfigCommand.commandLine(terminal))
                .addSubcommand(new DoctorCommand(terminal))
                .addSubcommand(NetCommand.commandLine(terminal))
                .addSubcommand(RegistryCommand.commandLine(terminal))
                .addSubcommand(new WhyCommand(terminal))
                .addSubcommand(new DashboardCommand(terminal, System.in))
                .addSubcommand("up", ofScript("Makes a whole cluster on this machine and says how to use it."))
                .addSubcommand("down", ofScript("Removes that cluster and all its data."))
                // Only help texts go here, which picocli colours with escape sequences.
                .setOut(raw.out())
                .setErr(terminal.err())
                .setUsageHelpAutoWidth(true)
                .setParameterExceptionHandler(Failures::misused)
                .setExecutionExceptionHandler(Failures::failed);
    }

    /** What bin/skep does before it becomes this program, and what is here for the help alone. */
    private static CommandLine ofScript(String description) {
        CommandSpec command = CommandSpec.create();
        command.usageMessage().description(description);
        return new CommandLine(command);
    }

    @Override
    public void run() {
        PrintWriter out = spec.commandLine().getOut();
        spec.commandLine().usage(out);
    }

    /** The version that the build wrote into the jar. */
    static final class Version implements CommandLine.IVersionProvider {
        @Override
        public String[] getVersion() {
            String version = Main.class.getPackage().getImplementationVersion();
            return new String[] {"skep " + (version == null ? "(development)" : version)};
        }
    }
}
