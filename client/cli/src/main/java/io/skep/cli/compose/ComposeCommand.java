package io.skep.cli.compose;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code skep compose}: the commands of Docker Compose. Each is a {@link ComposeVerb}. */
@Command(
        name = "compose",
        description = {
            "Run a Compose project with the commands of Docker Compose.",
            "The project is an ordinary stack, also for skep stack."
        },
        synopsisSubcommandLabel = "COMMAND",
        footer = {"skep compose up -d", "skep compose -f compose.yaml -f production.yaml up -d"},
        exitCodeOnInvalidInput = ComposeCommand.USAGE_ERROR)
public final class ComposeCommand implements Runnable {
    /** Compose has no separate exit code for it. */
    static final int USAGE_ERROR = 1;

    private final CommandContext raw;
    private final Supplier<String> version;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private ComposeOptions options = new ComposeOptions();

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help message and exit.")
    private boolean unusedHelp;

    @Option(
            names = {"-v", "--version"},
            description = "Print version information and exit.")
    private boolean showsVersion;

    @Option(names = "--short", hidden = true)
    private boolean numberOnly;

    private ComposeCommand(CommandContext raw, Supplier<String> version) {
        this.raw = raw;
        this.version = version;
    }

    private Map<String, Supplier<ComposeVerb>> verbs() {
        Map<String, Supplier<ComposeVerb>> verbs = new TreeMap<>();
        verbs.put("build", ComposeBuildCommand::new);
        verbs.put("config", ComposeConfigCommand::new);
        verbs.put("cp", ComposeCopyCommand::new);
        verbs.put("create", ComposeCreateCommand::new);
        verbs.put("down", ComposeDownCommand::new);
        verbs.put("exec", ComposeExecCommand::new);
        verbs.put("images", ComposeImagesCommand::new);
        verbs.put("kill", ComposeKillCommand::new);
        verbs.put("logs", ComposeLogsCommand::new);
        verbs.put("ls", ComposeListCommand::new);
        verbs.put("port", ComposePortCommand::new);
        verbs.put("ps", ComposePsCommand::new);
        verbs.put("pull", ComposePullCommand::new);
        verbs.put("push", ComposePushCommand::new);
        verbs.put("restart", ComposeRestartCommand::new);
        verbs.put("rm", ComposeRemoveCommand::new);
        verbs.put("run", ComposeRunCommand::new);
        verbs.put("start", ComposeStartCommand::new);
        verbs.put("stop", ComposeStopCommand::new);
        verbs.put("top", ComposeTopCommand::new);
        verbs.put("up", ComposeUpCommand::new);
        verbs.put("version", () -> new ComposeVersionCommand(version.get()));
        return verbs;
    }

    /** Returns the command with the verbs that these arguments may need, because reading annotations is slow. */
    public static CommandLine commandLine(CommandContext raw, Supplier<String> version, List<String> arguments) {
        ComposeCommand compose = new ComposeCommand(raw, version);
        Map<String, Supplier<ComposeVerb>> verbs = compose.verbs();
        if (arguments.stream().anyMatch(verbs::containsKey)) {
            verbs.keySet().retainAll(arguments);
        }
        CommandLine command = new CommandLine(compose);

        verbs.forEach((name, supplier) -> {
            ComposeVerb verb = supplier.get();
            CommandLine subcommand = new CommandLine(verb).setStopAtPositional(verb.takesCommand());
            subcommand.getCommandSpec().exitCodeOnInvalidInput(USAGE_ERROR);
            command.addSubcommand(name, subcommand);
        });
        return command.setCaseInsensitiveEnumValuesAllowed(true).setOverwrittenOptionsAllowed(true);
    }

    ComposeSession open(DaemonClient daemon) {
        ComposeSession session = new ComposeSession(raw, options, daemon);
        session.differences().ofOptions(options);
        return session;
    }

    @Override
    public void run() {
        if (showsVersion) {
            raw.out().println(ComposeVersionCommand.describe(version.get(), numberOnly));
        } else {
            spec.commandLine().usage(spec.commandLine().getOut());
        }
    }
}
