package io.skep.cli.config;

import io.skep.cli.command.CommandContext;
import io.skep.cli.secret.SecretCommand;
import io.skep.config.DaemonArguments;
import io.skep.config.HostEnvironment;
import io.skep.config.LoadedConfiguration;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Unmatched;

/** {@code skep config}: inspects the configuration of skepd, and rotates the configs of services. */
@Command(
        name = "config",
        description = "Inspect the configuration of skepd, or rotate the configs of services.",
        synopsisSubcommandLabel = "COMMAND",
        mixinStandardHelpOptions = true)
public final class ConfigCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private ConfigCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return SecretCommand.withVersions(
                new CommandLine(new ConfigCommand()).addSubcommand(new Explain(terminal)), terminal, "config");
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    /** Prints the effective configuration. */
    @Command(
            name = "explain",
            description = {
                "Show each effective setting and its source: default, environment, configuration file or flag.",
                "Accepts the options of skepd. Example: skep config explain --config-file FILE -H fd://"
            },
            customSynopsis = "skep config explain [SKEPD_OPTIONS]",
            mixinStandardHelpOptions = true)
    private static final class Explain implements Runnable {
        private final CommandContext terminal;

        @Unmatched
        private List<String> flags = new ArrayList<>();

        Explain(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public void run() {
            PrintWriter out = terminal.out();
            LoadedConfiguration loaded =
                    LoadedConfiguration.load(DaemonArguments.parse(flags), HostEnvironment.ofThisProcess(false));
            out.println("configuration file: "
                    + loaded.file().map(Object::toString).orElse("none (the default file does not exist)"));
            out.print(loaded.explanation());
        }
    }
}
