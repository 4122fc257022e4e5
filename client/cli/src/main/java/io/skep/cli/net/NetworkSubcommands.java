package io.skep.cli.net;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.ApiObjects;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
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

        @Option(names = "--gateway", paramLabel = "ADDRESS", description = "Gateway of the subnet at the same position")
        private List<String> gateways = new ArrayList<>();

        @Option(
                names = {"-d", "--driver"},
                paramLabel = "DRIVER",
                description = "overlay, or bridge, which becomes an overlay as in a Compose file")
        private String driver = "overlay";

        @Option(names = "--attachable", description = "Let containers outside services connect (default: on)")
        private boolean attachable;

        @Option(names = "--internal", description = "Give the network no route to the outside")
        private boolean internal;

        @Option(names = "--ipv6", description = "Also assign IPv6 addresses")
        private boolean ipv6;

        @Option(
                names = "--label",
                paramLabel = "KEY=VALUE",
                mapFallbackValue = "",
                description = "Label of the network")
        private Map<String, String> labels = new LinkedHashMap<>();

        @Option(names = "--ingress", description = "Create the network of the routing mesh")
        private boolean ingress;

        Create(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            if (!List.of("overlay", "bridge").contains(driver)) {
                throw new IOException("invalid --driver \"" + driver
                        + "\": expected overlay or bridge; declare another network in the Compose file");
            } else if (gateways.size() > subnets.size()) {
                throw new IOException("each --gateway needs a --subnet");
            }
            List<Map<String, String>> pools = IntStream.range(0, subnets.size())
                    .mapToObj(i -> i < gateways.size()
                            ? Map.of("Subnet", subnets.get(i), "Gateway", gateways.get(i))
                            : Map.of("Subnet", subnets.get(i)))
                    .toList();
            JsonView local = api.find("/networks/" + ApiRequest.encode(name) + "?scope=local");
            BridgeReplacement replacement = local.text("Name").equals(name) && !ingress
                    ? new BridgeReplacement(api, local, subnets, internal)
                    : null;
            if (replacement != null) {
                replacement.labels().forEach(labels::putIfAbsent);
            }
            api.post(
                    "/networks/create",
                    Map.of(
                            "Name",
                            name,
                            "Driver",
                            "overlay",
                            "Attachable",
                            attachable || !ingress,
                            "Internal",
                            internal,
                            "EnableIPv6",
                            ipv6,
                            "Labels",
                            labels,
                            "Ingress",
                            ingress,
                            "IPAM",
                            Map.of("Driver", "default", "Config", pools)));
            print("Created network " + name + ".");
            if (replacement != null) {
                replacement.run();
                print("It replaces this node's local network of that name, and has its containers.");
            }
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
