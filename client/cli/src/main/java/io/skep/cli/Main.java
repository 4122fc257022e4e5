package io.skep.cli;

import io.skep.cli.access.AccessCommand;
import io.skep.cli.address.AddressCommand;
import io.skep.cli.app.AppCommand;
import io.skep.cli.backup.BackupCommand;
import io.skep.cli.backup.RecoverCommand;
import io.skep.cli.certs.CertsCommand;
import io.skep.cli.cluster.ClusterCommand;
import io.skep.cli.command.CommandContext;
import io.skep.cli.compose.ComposeCommand;
import io.skep.cli.config.ConfigCommand;
import io.skep.cli.container.CopyCommand;
import io.skep.cli.container.ExecCommand;
import io.skep.cli.container.ForwardCommand;
import io.skep.cli.container.RunCommand;
import io.skep.cli.daemon.DaemonCommand;
import io.skep.cli.dashboard.DashboardCommand;
import io.skep.cli.doctor.DoctorCommand;
import io.skep.cli.image.ImageCommand;
import io.skep.cli.job.JobCommand;
import io.skep.cli.logs.LogsCommand;
import io.skep.cli.net.NetCommand;
import io.skep.cli.node.DevicesCommand;
import io.skep.cli.node.NodeCommand;
import io.skep.cli.node.SwarmCommand;
import io.skep.cli.notify.NotifyCommand;
import io.skep.cli.protect.AppProtectionCommands;
import io.skep.cli.proxy.ProxyCommand;
import io.skep.cli.ps.PsCommand;
import io.skep.cli.registry.RegistryCommand;
import io.skep.cli.secret.SecretCommand;
import io.skep.cli.service.LifecycleCommand;
import io.skep.cli.service.ProjectOptions;
import io.skep.cli.service.ServiceCommand;
import io.skep.cli.stack.StackCommand;
import io.skep.cli.status.StatusCommand;
import io.skep.cli.status.TopCommand;
import io.skep.cli.status.WhyCommand;
import io.skep.cli.update.ImageUpdateCommand;
import io.skep.cli.user.UserCommand;
import io.skep.cli.volume.VolumeCommand;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;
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
        description = "Manage a Skep cluster and its applications.",
        synopsisSubcommandLabel = "COMMAND",
        footer = {"skep compose up -d", "skep why web", "skep --context home status --format json"},
        mixinStandardHelpOptions = true,
        versionProvider = ClientVersion.class)
public final class Main implements Runnable {
    @Spec
    private CommandSpec spec;

    private Main() {
        this.spec = CommandSpec.create();
    }

    public static void main(String[] typed) throws InterruptedException {
        String[] arguments = LeadingOptions.moveToCommand(typed);
        ClientStartup.configure(GlobalOptions.subcommand(arguments));
        List<Thread> preloads = ClientStartup.preload(arguments);
        CommandContext terminal = CommandContext.system();
        CommandLine command = commandLine(terminal, arguments);
        // Two threads that initialize the same classes in different orders could deadlock.
        for (Thread preload : preloads) {
            preload.join();
        }
        ClientStartup.exit(execute(command, terminal, arguments));
    }

    public static int run(CommandContext terminal, String... typed) {
        String[] arguments = LeadingOptions.moveToCommand(typed);
        return execute(commandLine(terminal, arguments), terminal, arguments);
    }

    private static int execute(CommandLine command, CommandContext terminal, String... arguments) {
        int code = command.execute(arguments);
        terminal.out().flush();
        terminal.err().flush();
        return code;
    }

    /** Returns the command with the subcommands that these arguments need; with all of them for no arguments. */
    static CommandLine commandLine(CommandContext raw, String... arguments) {
        CommandContext terminal = raw.escaping();
        ErrorReporter failures = new ErrorReporter(raw);
        Map<String, Supplier<CommandLine>> subcommands = subcommands(raw, terminal, arguments);
        // Reading the annotations of all subcommands would take a quarter of the run time. Completion lists them all.
        String selected = GlobalOptions.subcommand(arguments);
        if ((subcommands.containsKey(selected) && !selected.equals("completion"))
                || List.of(arguments).equals(List.of("--version"))) {
            subcommands.keySet().retainAll(Set.of(selected));
        }
        CommandLine skep = new CommandLine(new Main());
        subcommands.forEach((name, subcommand) -> skep.addSubcommand(name, subcommand.get()));
        GlobalOptions.addToGroups(skep);
        HelpLayout.apply(skep);
        return skep
                // Only help texts go here, which picocli colours with escape sequences.
                .setOut(raw.out())
                .setErr(terminal.err())
                .setUsageHelpAutoWidth(true)
                // An argument such as @data.json belongs to the command in the container.
                .setExpandAtFiles(raw.isLocal()
                        && !Set.of("exec", "run", "cp", "compose", "app").contains(selected))

                // A context may be named "backup" or "cluster".
                .setAllowSubcommandsAsOptionParameters(true)
                .setExecutionStrategy(parsed -> {
                    GlobalOptions.passToSubcommand(parsed);
                    GlobalOptions.bindClients(
                            parsed.asCommandLineList().getLast().getCommandSpec(), terminal);
                    return failures.execute(parsed);
                })
                .setParameterExceptionHandler(
                        (failure, _) -> failures.reportUsageError(failure, () -> commandLine(raw)))
                .setExecutionExceptionHandler(failures::reportFailure);
    }

    private static Map<String, Supplier<CommandLine>> subcommands(
            CommandContext raw, CommandContext terminal, String... arguments) {
        Map<String, Supplier<CommandLine>> all = new LinkedHashMap<>();
        all.put("user", () -> UserCommand.commandLine(terminal));
        all.put("access", () -> AccessCommand.commandLine(terminal));
        all.put("address", () -> AddressCommand.commandLine(terminal));
        ToIntFunction<List<String>> skep = words -> run(raw, words.toArray(String[]::new));
        all.put("app", () -> AppProtectionCommands.addTo(AppCommand.commandLine(raw, skep), raw.escaping(), skep));
        all.put("backup", () -> BackupCommand.commandLine(terminal));
        all.put("certs", () -> CertsCommand.commandLine(terminal));
        all.put("cluster", () -> ClusterCommand.commandLine(raw));
        all.put("completion", () -> new CommandLine(new CompletionCommand(terminal)));
        all.put("compose", () -> ComposeCommand.commandLine(raw, ClientVersion::text, List.of(arguments)));
        all.put("config", () -> ConfigCommand.commandLine(terminal));
        all.put("cp", () -> new CommandLine(new CopyCommand(terminal)));
        all.put("exec", () -> ExecCommand.commandLine(terminal));
        all.put("forward", () -> new CommandLine(new ForwardCommand(terminal)));
        all.put("run", () -> RunCommand.commandLine(terminal));
        all.put("daemon", () -> DaemonCommand.commandLine(terminal));
        all.put("devices", () -> new CommandLine(new DevicesCommand(terminal)));
        all.put("doctor", () -> new CommandLine(new DoctorCommand(terminal)));
        all.put("job", () -> JobCommand.commandLine(terminal));
        all.put("logs", () -> new CommandLine(new LogsCommand(raw)));
        all.put("net", () -> NetCommand.commandLine(terminal));
        all.put("network", () -> NetCommand.asNetwork(terminal));
        all.put("node", () -> NodeCommand.commandLine(terminal));
        all.put("notify", () -> NotifyCommand.commandLine(terminal));
        all.put("proxy", () -> ProxyCommand.commandLine(terminal));
        all.put("image", () -> ImageCommand.commandLine(terminal));
        all.put("images", () -> ImageCommand.asImages(terminal));
        all.put("pull", () -> ImageCommand.asPull(terminal));
        all.put("ps", () -> new CommandLine(new PsCommand(terminal)));
        all.put("recover", () -> new CommandLine(new RecoverCommand(raw)).setCaseInsensitiveEnumValuesAllowed(true));
        all.put("registry", () -> RegistryCommand.commandLine(terminal));
        all.put("secret", () -> SecretCommand.commandLine(terminal));
        all.put("status", () -> StatusCommand.commandLine(terminal));
        all.put("start", () -> LifecycleCommand.start(terminal));
        all.put("stop", () -> LifecycleCommand.stop(terminal));
        all.put("restart", () -> LifecycleCommand.restart(terminal));
        all.put("service", () -> ServiceCommand.commandLine(terminal));
        all.put("swarm", () -> SwarmCommand.commandLine(terminal));
        all.put("top", () -> new CommandLine(new TopCommand(raw)));
        all.put("stack", () -> StackCommand.commandLine(terminal));
        all.put("update", () -> ImageUpdateCommand.commandLine(terminal));
        all.put("volume", () -> VolumeCommand.commandLine(terminal));
        all.put("why", () -> new CommandLine(new WhyCommand(terminal, ProjectOptions::reference)));
        all.put("dashboard", () -> DashboardCommand.commandLine(terminal, System.in, new DashboardInterpreter()));
        all.put("up", () -> ofScript("Start a local multi-node cluster on this host.", "sudo skep up"));
        all.put("down", () -> ofScript("Remove the local cluster and all its data.", "sudo skep down"));
        return all;
    }

    /**
     * A subcommand that bin/skep implements. Apart from its help, it runs here only in the client archive, which lacks
     * the daemon.
     */
    private static CommandLine ofScript(String description, String example) {
        Callable<Integer> unavailable = () -> {
            throw new IOException("the client archive cannot run a local cluster; install the Skep package on Linux."
                    + " For a Compose project, use skep compose up or skep compose down");
        };
        CommandSpec command = CommandSpec.wrapWithoutInspection(unavailable).mixinStandardHelpOptions(true);
        command.usageMessage().description(description).footer(example);
        return new CommandLine(command);
    }

    @Override
    public void run() {
        PrintWriter out = spec.commandLine().getOut();
        spec.commandLine().usage(out);
    }
}
