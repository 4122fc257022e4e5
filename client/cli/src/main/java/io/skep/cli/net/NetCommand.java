package io.skep.cli.net;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.status.NetworkCheckReport;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DockerSpelling;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import io.skep.dashboard.UserErrorText;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code skep net}: checks a node's networking and rotates network keys. */
@Command(
        name = "net",
        description = "Check a node's networking, create networks and rotate their encryption keys.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep net check --wait 30",
        mixinStandardHelpOptions = true)
public final class NetCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private NetCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new NetCommand())
                .addSubcommand(new Check(terminal))
                .addSubcommand(new NetworkSubcommands.Create(terminal))
                .addSubcommand(new NetworkSubcommands.Remove(terminal))
                .addSubcommand(new RotateKeys());
    }

    /** Returns the subcommands that Docker also has under its name for them, as manuals use it. */
    public static CommandLine asNetwork(CommandContext terminal) {
        return DockerSpelling.of("network", new NetCommand())
                .addSubcommand(DockerSpelling.of("create", new NetworkSubcommands.Create(terminal)))
                .addSubcommand(DockerSpelling.of("rm", new NetworkSubcommands.Remove(terminal)));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    /** Reports differences between a node's actual and desired network state. */
    @Command(
            name = "check",
            description = {
                "Compare a node's actual network state with the desired state, and suggest fixes.",
                "Checks bridges, VXLAN links, addresses, routes, nftables rules and DNS responses. Also probes"
                        + " the ports and tunnels to other nodes, and prints firewall rules for those that are blocked.",
                "Exits with 1 if it finds a problem."
            },
            footer = "skep net check --wait 30",
            mixinStandardHelpOptions = true)
    private static final class Check implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private FormatOption format = new FormatOption();

        @Mixin
        private DaemonClient daemon = DaemonClient.forOneNode();

        @Option(
                names = "--wait",
                paramLabel = "SECONDS",
                defaultValue = "10",
                description = "Maximum time to wait for transient differences to clear (default: ${DEFAULT-VALUE})")
        private int waitSeconds;

        Check(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            JsonView json = daemon.api()
                    .json(StatusRoutes.NETWORK_CHECK
                            .at()
                            .withQuery(new NetworkCheckReport.Query("all", Integer.toString(waitSeconds))));
            NetworkCheckReport response = StatusRoutes.NETWORK_CHECK.response().read(json);
            if (format.isJson()) {
                terminal.printJson(json);
                return isHealthy(response) ? CommandLine.ExitCode.OK : CommandLine.ExitCode.SOFTWARE;
            }
            return print(response, terminal.out());
        }
    }

    /** Rotates the gossip and IPsec encryption keys. */
    @Command(
            name = "rotate-keys",
            description = {
                "Rotate the gossip and IPsec encryption keys.",
                "Replaces the oldest of the three keys of each kind without interrupting connections. Managers do this"
                        + " automatically every 12 hours. If a node is lost or stolen, remove it from the cluster"
                        + " and run this command three times to retire every key that it knew; with Docker Engine"
                        + " workers, one minute apart.",
                DaemonClient.AWAITS_NODES
            },
            footer = "skep net rotate-keys",
            mixinStandardHelpOptions = true)
    private static final class RotateKeys implements Callable<Integer> {
        @Mixin
        private DaemonClient daemon = new DaemonClient();

        @Override
        public Integer call() throws IOException {
            daemon.api().call(StatusRoutes.ROTATE_NETWORK_KEYS.at());
            daemon.awaitApplied("keys");
            return CommandLine.ExitCode.OK;
        }
    }

    /** Prints the problems and returns the exit code. */
    static int print(NetworkCheckReport response, PrintWriter out) {

        if (isHealthy(response)) {
            out.println("No network problems found on this node.");
            return CommandLine.ExitCode.OK;
        }
        for (NetworkCheckReport.Difference each : response.differences()) {
            out.println(printable(each.where()) + ": " + printable(UserErrorText.clean(each.what())));
            out.println("  > " + printable(each.fix()));
        }
        // One firewall usually blocks the paths to all nodes.
        Map<List<String>, List<String>> byFix = new LinkedHashMap<>();
        for (NetworkCheckReport.BlockedPath path : response.blockedPaths()) {
            byFix.computeIfAbsent(path.fix().stream().map(JsonFields::printable).toList(), _ -> new ArrayList<>())
                    .add(printable(UserErrorText.clean(path.message())));
        }
        byFix.forEach((fix, messages) -> {
            messages.forEach(message -> out.println("data path: " + message));
            out.println("  > " + String.join("\n      ", fix));
        });
        return CommandLine.ExitCode.SOFTWARE;
    }

    private static boolean isHealthy(NetworkCheckReport response) {
        return response.differences().isEmpty() && response.blockedPaths().isEmpty();
    }
}
