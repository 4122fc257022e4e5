package io.skep.cli;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep registry}: the cluster's own registry of images. */
@Command(
        name = "registry",
        description = {
            "Keeps images in the cluster. With \"skep registry up\" there is a registry at localhost:5000 on each node,",
            "and each manager has all that is in it."
        },
        synopsisSubcommandLabel = "COMMAND",
        mixinStandardHelpOptions = true)
final class RegistryCommand implements Runnable {
    private static final String PATH = "/skep/registry";
    private static final int MEGABYTE = 1_000_000;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    private RegistryCommand() {}

    static CommandLine commandLine(Terminal terminal) {
        return new CommandLine(new RegistryCommand())
                .addSubcommand(new Up(terminal))
                .addSubcommand(new Down(terminal))
                .addSubcommand(new ListImages(terminal))
                .addSubcommand(new Remove(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    @Command(name = "up", description = "Opens the registry, or changes how it is.", mixinStandardHelpOptions = true)
    private static final class Up implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        @Option(
                names = "--port",
                paramLabel = "PORT",
                defaultValue = "5000",
                description = "Port of localhost on each node (default: ${DEFAULT-VALUE}).")
        private int port;

        @Option(
                names = "--keep",
                paramLabel = "DAYS",
                defaultValue = "0",
                description = "Removes images that were pushed longer ago and that no service uses (default: never).")
        private int keepDays;

        @Option(
                names = "--pull-through",
                paramLabel = "REGISTRY",
                description = "Keeps copies of images from there, such as docker.io; may be repeated.")
        private List<String> upstreams = new ArrayList<>();

        private Up(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            var _ = engine.post(
                    PATH, Map.of("Enabled", true, "Port", port, "KeepDays", keepDays, "PullThrough", upstreams));
            String name = "localhost:" + port + "/app:1";
            terminal.out().println("The cluster has a registry. On any manager:");
            terminal.out().println("  docker build -t " + name + " . && docker push " + name);
            terminal.out().println("  docker service create " + name);
            for (String upstream : upstreams) {
                terminal.out()
                        .println("Images of " + upstream + " are at localhost:" + port + "/"
                                + upstream.toLowerCase(Locale.ROOT).replace(':', '_') + "/NAME");
            }
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "down",
            description = "Closes the registry. Its images stay for the next \"skep registry up\"; --all removes them.",
            mixinStandardHelpOptions = true)
    private static final class Down implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        @Option(names = "--all", description = "Removes its images too.")
        private boolean all;

        private Down(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            var _ = engine.post(PATH, Map.of("Enabled", false, "RemoveImages", all));
            terminal.out().println("The registry is closed" + (all ? ", and its images are removed." : "."));
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "ls",
            description = "Lists the images, and how many managers have each.",
            mixinStandardHelpOptions = true)
    private static final class ListImages implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        private ListImages(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            Map<?, ?> registry = engine.get(PATH);
            List<Map<?, ?>> images = WhyCommand.objects(registry, "Images");
            String managers = WhyCommand.text(registry, "Managers");
            terminal.out()
                    .println(
                            Boolean.TRUE.equals(registry.get("Enabled"))
                                    ? "localhost:" + WhyCommand.text(registry, "Port") + " on each node"
                                    : "The registry is closed: skep registry up");
            int width = images.stream()
                    .mapToInt(each -> WhyCommand.text(each, "Name").length())
                    .max()
                    .orElse(0);
            String row = "%-" + Math.max(width, 20) + "s  %-12s  %-9s  %-20s  %s";
            terminal.out().println(row.formatted("IMAGE", "DIGEST", "SIZE", "PUSHED", "COPIES"));
            for (Map<?, ?> image : images) {
                long bytes = Long.parseLong(WhyCommand.text(image, "Size"));
                String digest = WhyCommand.text(image, "Digest").replace("sha256:", "");
                terminal.out()
                        .println(row.formatted(
                                WhyCommand.text(image, "Name"),
                                digest.substring(0, Math.min(12, digest.length())),
                                String.format(Locale.ROOT, "%.1f MB", (double) bytes / MEGABYTE),
                                WhyCommand.text(image, "Pushed").replaceAll("\\..*Z$", "Z"),
                                WhyCommand.text(image, "Copies") + " of " + managers));
            }
            return CommandLine.ExitCode.OK;
        }
    }

    @Command(
            name = "rm",
            description = "Removes images: app:1, or app@sha256:… with all its tags.",
            mixinStandardHelpOptions = true)
    private static final class Remove implements Callable<Integer> {
        private final Terminal terminal;

        @Mixin
        private EngineApi engine = new EngineApi();

        @Parameters(arity = "1..*", paramLabel = "IMAGE", description = "As \"skep registry ls\" names it.")
        private List<String> names = List.of();

        private Remove(Terminal terminal) {
            this.terminal = terminal;
        }

        @Override
        public Integer call() throws IOException {
            for (String name : names) {
                var _ = engine.post(PATH, Map.of("Remove", name));
                terminal.out().println(name);
            }
            return CommandLine.ExitCode.OK;
        }
    }
}
