package io.skep.cli.volume;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.JsonView;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep volume release}: gives up a pinned volume's data, so that its tasks can run elsewhere. */
@Command(
        name = "release",
        description = {
            "Let the tasks of a pinned volume start on another node, with an empty volume.",
            "The old data is not deleted: \"skep volume adopt\" returns to it."
        },
        footer = "skep volume release shop_data",
        mixinStandardHelpOptions = true)
final class VolumeReleaseCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", description = "Volume name")
    private String name = "";

    VolumeReleaseCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView response = daemon.api().post(VolumeCommand.path(name) + "/release", Map.of());
        terminal.out().println("Volume " + name + " is released: its next task starts with an empty volume.");
        VolumeCommand.printStaleCopies(terminal, name, response);
        return CommandLine.ExitCode.OK;
    }
}
