package io.skep.cli.registry;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.registry.RegistryChange;
import io.skep.apitypes.registry.RegistryOverview;
import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.text.ByteSizes;
import java.io.IOException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep registry}: manages the cluster's built-in image registry. */
@Command(
        name = "registry",
        description = {
            "Manage the built-in image registry.",
            "After \"skep registry up\", every node serves it at localhost:5000 and"
                    + " every manager stores all its images."
        },
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep registry up --pull-through docker.io",
        mixinStandardHelpOptions = true)
public final class RegistryCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private RegistryCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new RegistryCommand())
                .addSubcommand(new RegistryLoginCommand(terminal))
                .addSubcommand(new Up(terminal))
                .addSubcommand(new Down(terminal))
                .addSubcommand(new ListImages(terminal))
                .addSubcommand(new RegistryRestoreCommand(terminal))
                .addSubcommand(new Remove(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    @Command(
            name = "up",
            description = {"Enable the registry, or change its settings.", DaemonClient.AWAITS_NODES},
            footer = "skep registry up --pull-through docker.io",
            mixinStandardHelpOptions = true)
    private static final class Up implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        @Option(
                names = "--port",
                paramLabel = "PORT",
                defaultValue = "5000",
                description = "Port on localhost of every node (default: ${DEFAULT-VALUE})")
        private int port;

        @Option(
                names = "--keep",
                paramLabel = "DAYS",
                defaultValue = "0",
                description = "Remove images that no service uses this many days after their push (default: never)")
        private int keepDays;

        @Option(
                names = "--pull-through",
                paramLabel = "REGISTRY",
                description = "Act as a pull-through cache for this registry, such as docker.io (repeatable)")
        private List<String> upstreams = new ArrayList<>();

        private Up(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            var _ = daemon.api()
                    .call(RegistryRoutes.CHANGE.at().withBody(RegistryChange.enable(port, keepDays, upstreams)));
            daemon.awaitApplied("registry");
            String name = "localhost:" + port + "/app:1";
            terminal.out().println("The registry is enabled. To use it, run on any manager:");
            terminal.out().println("With the docker CLI:");
            terminal.out().println("  docker build -t " + name + " . && docker push " + name);
            terminal.out().println("  docker service create " + name);
            for (String upstream : upstreams) {
                terminal.out()
                        .println("Images from " + upstream + " are available as localhost:" + port + "/"
                                + upstream.toLowerCase(Locale.ROOT).replace(':', '_') + "/NAME");
            }
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "down",
            description = {"Disable the registry. Its images are kept unless you pass --all.", DaemonClient.AWAITS_NODES
            },
            footer = "skep registry down",
            mixinStandardHelpOptions = true)
    private static final class Down implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        @Option(names = "--all", description = "Also remove all images")
        private boolean all;

        private Down(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            var _ = daemon.api().call(RegistryRoutes.CHANGE.at().withBody(RegistryChange.disable(all)));
            daemon.awaitApplied("registry");
            terminal.out().println("The registry is disabled" + (all ? " and its images are removed." : "."));
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "ls",
            description = "List images and the number of managers that store each.",
            footer = "skep registry ls",
            mixinStandardHelpOptions = true)
    private static final class ListImages implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private FormatOption format = new FormatOption();

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        private ListImages(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            if (format.isJson()) {
                terminal.printJson(daemon.api().json(RegistryRoutes.STATUS.at()));
                return CommandLine.ExitCode.OK;
            }
            RegistryOverview registry = daemon.api().call(RegistryRoutes.STATUS.at());
            List<RegistryOverview.Image> images = registry.images();
            terminal.out()
                    .println(
                            registry.enabled()
                                    ? "localhost:" + registry.port() + " on every node"
                                    : "The registry is disabled; enable it with: skep registry up");
            int width = images.stream()
                    .mapToInt(each -> printable(each.name()).length())
                    .max()
                    .orElse(0);
            String row = "%-" + Math.max(width, 20) + "s  %-12s  %-10s  %-20s  %s";
            terminal.out().println(row.formatted("IMAGE", "DIGEST", "SIZE", "PUSHED", "COPIES"));
            for (RegistryOverview.Image image : images) {
                long bytes = image.size();
                String digest = printable(image.digest()).replace("sha256:", "");
                terminal.out()
                        .println(row.formatted(
                                printable(image.name()),
                                digest.substring(0, Math.min(12, digest.length())),
                                ByteSizes.format(bytes),
                                image.pushed().truncatedTo(ChronoUnit.SECONDS),
                                image.copies() + " of " + registry.managers()));
            }
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "rm",
            description = "Remove images by tag (app:1), or by digest with all their tags (app@sha256:…).",
            footer = "skep registry rm app:1",
            mixinStandardHelpOptions = true)
    private static final class Remove implements Callable<Integer> {
        private final CommandContext terminal;

        @Mixin
        private DaemonClient daemon = new DaemonClient();

        @Parameters(arity = "1..*", paramLabel = "IMAGE", description = "Image name, as shown by \"skep registry ls\"")
        private List<String> names = List.of();

        private Remove(CommandContext terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            for (String name : names) {
                var _ = daemon.api().call(RegistryRoutes.CHANGE.at().withBody(RegistryChange.removalOf(name)));
                terminal.out().println(name);
            }
            return CommandLine.ExitCode.OK;
        }
    }
}
