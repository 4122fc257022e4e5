package io.skep.cli.net;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.ApiObjects;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The subcommands of {@code skep net} for networks outside a stack. */
final class NetworkSubcommands {
    private NetworkSubcommands() {}

    @Command(
            name = "create",
            description = "Create an overlay network, which stacks can use as an external one.",
            footer = "skep net create shared",
            mixinStandardHelpOptions = true)
    static final class Create extends ApiCommand {
        @Parameters(paramLabel = "NAME", description = "Network name")
        private String name = "";

        @Option(names = "--subnet", paramLabel = "CIDR", description = "Subnet (default: from the address pool)")
        private List<String> subnets = new ArrayList<>();

        @Option(names = "--ingress", description = "Create the network of the routing mesh")
        private boolean ingress;

        Create(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            api.post(
                    "/networks/create",
                    Map.of(
                            "Name",
                            name,
                            "Driver",
                            "overlay",
                            "Attachable",
                            !ingress,
                            "Ingress",
                            ingress,
                            "IPAM",
                            Map.of(
                                    "Driver",
                                    "default",
                                    "Config",
                                    subnets.stream()
                                            .map(subnet -> Map.of("Subnet", subnet))
                                            .toList())));
            print("Created network " + name + ".");
        }
    }

    @Command(
            name = "rm",
            description = "Remove networks that nothing uses.",
            footer = "skep net rm shared",
            mixinStandardHelpOptions = true)
    static final class Remove extends ApiCommand {
        @Parameters(arity = "1..*", paramLabel = "NAME", description = "Network name or ID")
        private List<String> names = new ArrayList<>();

        Remove(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            for (String name : names) {
                api.delete(ApiObjects.path("network", name));
                print("Removed network " + name + ".");
            }
        }
    }
}
