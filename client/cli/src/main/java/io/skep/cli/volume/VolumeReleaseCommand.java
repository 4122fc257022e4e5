package io.skep.cli.volume;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.JsonView;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep volume release}: gives up the data of a volume or host path, so that its tasks can run elsewhere. */
@Command(
        name = "release",
        description = {
            "Let the tasks of a volume or host path start on another node, without its data.",
            "The old data is not deleted: \"skep volume adopt\" returns to a volume."
        },
        footer = "skep volume release shop_data",
        mixinStandardHelpOptions = true)
final class VolumeReleaseCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(arity = "1..*", paramLabel = "NAME", description = "Volume name, or absolute source of a bind mount")
    private List<String> names = List.of();

    VolumeReleaseCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        for (String name : names) {
            release(name);
        }
        return CommandLine.ExitCode.OK;
    }

    private void release(String name) throws IOException {
        if (name.startsWith("/")) {
            JsonView response = daemon.api().post("/skep/data/release?path=" + ApiRequest.encode(name), Map.of());
            terminal.out().println("Host path " + name + " is released: no task waits for its data.");
            JsonFields.texts(response, "StaleCopies")
                    .forEach(node -> terminal.out().println("Node " + node + " keeps its files."));
            return;
        }
        JsonView response = daemon.api().post(VolumeCommand.path(name) + "/release", Map.of());
        terminal.out()
                .println("Volume " + name + " is released: "
                        + (response.flag("Unpinned")
                                ? "no task waits for its data."
                                : "its next task starts with an empty volume."));
        VolumeCommand.printStaleCopies(terminal, name, response);
    }
}
