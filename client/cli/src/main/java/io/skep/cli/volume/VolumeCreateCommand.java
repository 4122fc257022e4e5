package io.skep.cli.volume;

import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiCommand;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep volume create}: creates a volume that a Compose file can name as external. */
@Command(
        name = "create",
        description = {
            "Create a volume, unless the cluster has it.",
            "While it is empty, its first task decides which node gets the data."
        },
        footer = "skep volume create media",
        mixinStandardHelpOptions = true)
final class VolumeCreateCommand extends ApiCommand {
    @Parameters(arity = "0..1", paramLabel = "NAME", description = "Volume name")
    private String name = "";

    @Option(names = "--name", hidden = true, paramLabel = "NAME", description = "Docker's former spelling of the name")
    private String nameOption = "";

    @Option(
            names = {"-d", "--driver"},
            paramLabel = "DRIVER",
            description = "Volume driver (default: local)")
    private String driver = "local";

    @Option(
            names = {"-o", "--opt"},
            paramLabel = "KEY=VALUE",
            description = "Option of the driver")
    private Map<String, String> options = new LinkedHashMap<>();

    @Option(names = "--label", paramLabel = "KEY=VALUE", mapFallbackValue = "", description = "Label of the volume")
    private Map<String, String> labels = new LinkedHashMap<>();

    VolumeCreateCommand(CommandContext terminal) {
        super(terminal);
    }

    @Override
    protected void run(ApiClient api) throws IOException {
        if (name.isEmpty() == nameOption.isEmpty()) {
            throw new IOException("expected one volume name, as in: skep volume create media");
        }
        String volume = VolumeCommand.checkedName(name + nameOption);
        boolean hasDriver = !driver.equals("local") || !options.isEmpty();
        if (api.find(VolumeRoutes.INSPECT.at(volume)) == null) {
            api.post(
                    "/volumes/create",
                    Map.of("Name", volume, "Driver", driver, "DriverOpts", options, "Labels", labels));
            if (hasDriver && api.list("/nodes").size() > 1) {
                terminal.err()
                        .println(
                                "WARNING: only this manager has the volume's driver and options, and a task on another node gets an empty volume; declare them in the Compose file with driver and driver_opts");
            }
        } else if (hasDriver || !labels.isEmpty()) {
            terminal.err().println("WARNING: volume " + volume + " exists, and keeps its driver, options and labels");
        }
        print(volume);
    }
}
