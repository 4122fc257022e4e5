package io.skep.cli.volume;

import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.JsonOnlyOption;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep volume inspect}: prints a volume's record and copies. */
@Command(
        name = "inspect",
        description = "Show a volume's owner, generation, copies, services and last backup as JSON.",
        footer = "skep volume inspect shop_data",
        mixinStandardHelpOptions = true)
final class VolumeInspectCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    JsonOnlyOption format = new JsonOnlyOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(
            arity = "1..*",
            paramLabel = "NAME",
            description = "Volume name or host path; each is printed on one line")
    private List<String> names = List.of();

    VolumeInspectCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        for (String name : names) {
            terminal.printJson(daemon.api()
                    .json(VolumeRoutes.INSPECT
                            .at(VolumeNames.resolve(daemon.api(), name))
                            .withQuery(new VolumeDetails.Query(true))));
        }
        return CommandLine.ExitCode.OK;
    }
}
