package io.skep.cli.image;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DockerSpelling;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code skep image}: the commands for images that the upgrade instructions of apps use. */
@Command(
        name = "image",
        description = "List, pull and prune images.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep image prune",
        mixinStandardHelpOptions = true)
public final class ImageCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private ImageCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new ImageCommand())
                .addSubcommand(new ImageListCommand(terminal))
                .addSubcommand(new ImagePullCommand(terminal))
                .addSubcommand(new ImagePruneCommand(terminal));
    }

    /** Returns {@code image pull} under Docker's short name, which manuals use. */
    public static CommandLine asPull(CommandContext terminal) {
        return DockerSpelling.of("pull", new ImagePullCommand(terminal));
    }

    /** Does the same for {@code image ls}. */
    public static CommandLine asImages(CommandContext terminal) {
        return DockerSpelling.of("images", new ImageListCommand(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }
}
