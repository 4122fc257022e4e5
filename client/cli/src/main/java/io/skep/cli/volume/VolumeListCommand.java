package io.skep.cli.volume;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.ResponseText;
import io.skep.common.ByteSizes;
import io.skep.common.JsonView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep volume ls}: lists the volumes of all nodes, one row per copy. */
@Command(
        name = "ls",
        description = "List the volumes of all nodes.",
        footer = "skep volume ls",
        mixinStandardHelpOptions = true)
final class VolumeListCommand implements Callable<Integer> {
    private static final String NONE = "-";

    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(
            names = {"-a", "--all"},
            description = "Include anonymous volumes")
    private boolean all;

    @Option(names = "--no-size", description = "Do not measure sizes, which reads every directory of every volume")
    private boolean noSize;

    @Option(names = "--json", hidden = true, description = "Former spelling of --format json")
    private boolean json;

    VolumeListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView response = daemon.api().get(VolumeCommand.PATH + "?all=" + all + "&size=" + !noSize);
        if (json || format.isJson()) {
            terminal.printJson(response);
            return CommandLine.ExitCode.OK;
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("NAME", "KIND", "NODE", "STATUS", "SIZE", "SERVICES", "LAST BACKUP", "PATH"));
        for (JsonView volume : response.list("Volumes")) {
            List<JsonView> copies = new ArrayList<>(volume.list("Copies"));
            if (volume.has("NodeID") && volume.text("NodeID").isEmpty() && !volume.flag("Ambiguous")) {
                copies.addFirst(new JsonView(Map.of("Node", NONE, "NodeID", "", "Status", "unassigned")));
            } else if (volume.text("Kind").equals("shared")) {
                // No node has a copy of it. The row names its latest writer.
                copies.addFirst(new JsonView(Map.of(
                        "Node",
                        JsonFields.text(volume, "Node"),
                        "NodeID",
                        JsonFields.text(volume, "NodeID"),
                        "Status",
                        volume.has("Hold") ? "held" : "current")));
            }
            copies.forEach(copy -> rows.add(row(volume, copy)));
        }
        TextTable.lines(rows).forEach(terminal.out()::println);
        ResponseText.printWarnings(terminal, response);
        return CommandLine.ExitCode.OK;
    }

    private static List<String> row(JsonView volume, JsonView copy) {
        boolean used =
                !volume.has("NodeID") || JsonFields.text(volume, "NodeID").equals(JsonFields.text(copy, "NodeID"));
        List<String> services = new ArrayList<>(JsonFields.texts(volume, "Services"));
        volume.list("Mounts").stream()
                .filter(mount -> !mount.flag("InUse"))
                .map(mount -> "(" + JsonFields.text(mount, "Service") + ")")
                .distinct()
                .forEach(services::add);
        return List.of(
                JsonFields.text(volume, "Name"),
                volume.text("Replication", "State").matches("|off|converting")
                        ? JsonFields.text(volume, "Kind")
                        : "replicated",
                JsonFields.text(copy, "Node"),
                JsonFields.text(copy, "Status"),
                copy.has("Size") ? ByteSizes.format(copy.number("Size")) : NONE,
                used && !services.isEmpty() ? String.join(",", services) : NONE,
                used && volume.has("LastBackup")
                        ? JsonFields.text(volume.at("LastBackup"), "Time").replaceAll("\\..*Z$", "Z")
                        : NONE,
                VolumePaths.describe(volume));
    }
}
