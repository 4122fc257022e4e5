package io.skep.cli.stack;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.SizeConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.text.ControlCharacters;
import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.DockerLogins;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.ShippingOptions;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackBuilds;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.ship.ProjectDigestCache;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that say how a stack is compared with a cluster. As in docker stack deploy, -c is not the context. */
final class StackClusterOptions {
    @Option(
            names = {"-H", "--host"},
            paramLabel = "HOST",
            description = "Daemon to connect to: unix://PATH, tcp://HOST:PORT or ssh://USER@HOST")
    private @Nullable String host;

    @Option(names = "--context", paramLabel = "CONTEXT", description = "Docker context to use")
    private @Nullable String context;

    @Option(
            names = "--service",
            paramLabel = "SERVICE",
            split = ",",
            description =
                    "Only this service, with its migrations and the dependencies that are not deployed; repeatable")
    private List<String> services = new ArrayList<>();

    @Option(names = "--prune", description = "Remove the stack's services that the files no longer have")
    private boolean prune;

    @Option(names = "--with-registry-auth", description = "Send the credentials from skep registry login to the nodes")
    private boolean withRegistryAuth;

    @Option(
            names = "--resolve-image",
            paramLabel = "WHEN",
            description = "When to ask the registry for an image's digest: always (default), changed or never")
    private DeployOptions.Resolve resolve = DeployOptions.Resolve.ALWAYS;

    @Option(
            names = "--max-ship-size",
            paramLabel = "SIZE",
            converter = SizeConverter.class,
            description = "Largest file or directory to ship to the cluster (default: 1g)")
    private long shipBytesMax = ShippingOptions.DEFAULT_BYTES_MAX;

    private @Nullable DaemonClient daemon;

    /** Returns none for the whole stack. */
    List<String> services() {
        return services;
    }

    /** Names what is deployed or compared, to begin a sentence. */
    String subject(String stack) {
        return switch (services.size()) {
            case 0 -> "Stack " + stack;
            case 1 -> "Service " + services.getFirst() + " of stack " + stack;
            default -> "Each of the services " + String.join(", ", services) + " of stack " + stack;
        };
    }

    StackApi connect(CommandContext terminal) {
        return new StackApi(daemon(terminal)::connect);
    }

    /** Requests and builds share one client, so that they reach the same manager. */
    DaemonClient daemon(CommandContext terminal) {
        if (daemon == null) {
            daemon = new DaemonClient(terminal, host, context);
        }
        return daemon;
    }

    StackPlanner planner(StackApi api, StackModel stack, CommandContext terminal, Diagnostics diagnostics) {
        RegistryLogins logins = withRegistryAuth ? new DockerLogins(terminal.environment()) : RegistryLogins.NONE;
        ShippingOptions shipping = new ShippingOptions(
                shipBytesMax,
                terminal.clock(),
                line -> terminal.err().println(ControlCharacters.escape(line)),
                false,
                ProjectDigestCache.directory(terminal.environment()));
        return new StackPlanner(api, stack, new DeployOptions(prune, resolve, logins, shipping), diagnostics);
    }

    /** Validates the stack, then builds its images, and plans with them. */
    StackPlan buildAndPlan(StackApi api, StackModel stack, CommandContext terminal, Diagnostics diagnostics)
            throws IOException, InterruptedException {
        StackPlanner planner = planner(api, stack, terminal, diagnostics);
        StackPlan plan = planner.planBeforeBuilds();
        if (stack.services().stream().allMatch(service -> service.build() == null)) {
            return plan;
        }
        DockerProcess docker = new DockerProcess(daemon(terminal), terminal.environment(), terminal.err()::println);
        return planner.plan(new StackBuilds(api, docker, diagnostics, terminal.err()::println).build(stack));
    }
}
