package io.skep.cli.volume;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.JsonView;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep volume adopt}: chooses the copy of a volume that its tasks use. */
@Command(
        name = "adopt",
        description = {
            "Pin a volume to a node that has a copy of it.",
            "Its tasks restart on that copy. Copies on other nodes become stale, and are not deleted."
        },
        footer = "skep volume adopt shop_data --node oak",
        mixinStandardHelpOptions = true)
final class VolumeAdoptCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", description = "Volume name")
    private String name = "";

    @Option(names = "--node", paramLabel = "NODE", required = true, description = "Node whose copy to use")
    private String node = "";

    VolumeAdoptCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView response = daemon.api().post(VolumeCommand.path(name) + "/adopt", Map.of("Node", node));
        terminal.out().println("Volume " + name + " is pinned to node " + JsonFields.text(response, "Node") + ".");
        VolumeCommand.printStaleCopies(terminal, name, response);
        return CommandLine.ExitCode.OK;
    }
}
