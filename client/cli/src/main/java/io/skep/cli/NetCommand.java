package io.skep.cli;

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

/** {@code skep net}: what a node has of networks. */
@Command(
        name = "net",
        description = "Looks at the networks of a node, and renews the keys of those of the cluster.",
        synopsisSubcommandLabel = "COMMAND",
        mixinStandardHelpOptions = true)
final class NetCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private NetCommand() {}

    static CommandLine commandLine(Terminal terminal) {
        return new CommandLine(new NetCommand())
                .addSubcommand(new Check(terminal))
                .addSubcommand(new RotateKeys());
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    /** Names each difference between a host and what Skep says of it. */
    @Command(
            name = "check",
            description = {
                "Compares what a node really has (bridges, links between nodes, addresses, routes, rules of nftables,"
                        + " answers of name servers) with what its containers, the managers and the other nodes say, and"
                        + " names each difference and the way out.",
                "Also probes the ports and tunnels to the other nodes, and prints the firewall rules for those that are"
                        + " blocked.",
                "Ends with 0 when there is none, else with 1."
            },
            mixinStandardHelpOptions = true)
    private static final class Check implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        @Option(
                names = "--wait",
                paramLabel = "SECONDS",
                defaultValue = "10",
                description =
                        "What changes differs for a moment: look again until nothing differs, for so long at most."
                                + " Default: 10.")
        private int waitSeconds;

        Check(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            return print(engine.get("/skep/network/check?scope=all&wait=" + waitSeconds), terminal.out());
        }
    }

    /** Lets the cluster's networks have a new key. */
    @Command(
            name = "rotate-keys",
            description = {
                "Replaces the oldest of the three keys with which nodes tell each other of networks, and of the three for"
                        + " encrypted networks. Connections go on. Managers do that every 12 hours by themselves.",
                "After the loss of a node, remove it from the cluster and do this three times, a minute apart: then no"
                        + " key that it knew is in use."
            },
            mixinStandardHelpOptions = true)
    private static final class RotateKeys implements Callable<Integer> {
        @Mixin
        private EngineApi engine = new EngineApi();

        @Override
        public Integer call() throws IOException {
            engine.post("/skep/network/rotate-keys", Map.of());
            return CommandLine.ExitCode.OK;
        }
    }

    /** Returns how the command ends. */
    static int print(Map<?, ?> answer, PrintWriter out) {
        List<Map<?, ?>> differences = WhyCommand.objects(answer, "Differences");
        List<Map<?, ?>> paths = WhyCommand.objects(answer, "Paths");
        if (differences.isEmpty() && paths.isEmpty()) {
            out.println("The networks of this node are as they should be.");
            return CommandLine.ExitCode.OK;
        }
        for (Map<?, ?> each : differences) {
            out.println(WhyCommand.text(each, "Where") + ": " + WhyCommand.text(each, "What"));
            out.println("  > " + WhyCommand.text(each, "WayOut"));
        }
        // One firewall usually blocks the paths to all nodes.
        Map<List<String>, List<String>> byFix = new LinkedHashMap<>();
        for (Map<?, ?> path : paths) {
            byFix.computeIfAbsent(WhyCommand.texts(path, "Fix"), _ -> new ArrayList<>())
                    .add(WhyCommand.text(path, "Message"));
        }
        byFix.forEach((fix, messages) -> {
            messages.forEach(message -> out.println("data path: " + message));
            out.println("  > " + String.join("\n      ", fix));
        });
        return CommandLine.ExitCode.SOFTWARE;
    }
}
