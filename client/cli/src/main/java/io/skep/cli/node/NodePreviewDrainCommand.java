package io.skep.cli.node;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.JsonView;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep node preview-drain}: shows what a drain would do. */
@Command(
        name = "preview-drain",
        description = "Show which tasks and volumes a drain of a node would move, and which would stay.",
        footer = "skep node preview-drain oak",
        mixinStandardHelpOptions = true)
final class NodePreviewDrainCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NODE", description = "Node name or ID")
    private String node = "";

    NodePreviewDrainCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        if (node.isEmpty() || node.contains("/")) {
            throw new IOException("invalid node name \"" + node + "\"; see \"skep node ls\"");
        }
        JsonView preview = daemon.api().get("/skep/nodes/" + ApiRequest.encode(node) + "/drain");
        if (format.isJson()) {
            terminal.printJson(preview);
            return CommandLine.ExitCode.OK;
        }

        List<List<String>> tasks = new ArrayList<>(List.of(List.of("TASK", "ACTION", "TO", "REASON")));
        for (JsonView task : preview.list("Tasks")) {
            tasks.add(List.of(
                    JsonFields.text(task, "Name"),
                    JsonFields.text(task, "Action"),
                    target(task),
                    JsonFields.text(task, "Reason")));
        }
        TextTable.lines(tasks).forEach(terminal.out()::println);
        List<JsonView> volumes = preview.list("Volumes");
        if (!volumes.isEmpty()) {
            List<List<String>> data = new ArrayList<>(List.of(List.of("DATA", "KIND", "ACTION", "TO", "REASON")));
            for (JsonView volume : volumes) {
                data.add(List.of(
                        JsonFields.text(volume, "Name"),
                        JsonFields.text(volume, "Kind"),
                        volume.flag("Moves") ? "moves" : "stays",
                        target(volume),
                        JsonFields.text(volume, "Reason")));
            }
            terminal.out().println();
            TextTable.lines(data).forEach(terminal.out()::println);
        }
        return CommandLine.ExitCode.OK;
    }

    private static String target(JsonView outcome) {
        String name = JsonFields.text(outcome, "To");
        return name.isEmpty() ? "-" : name;
    }
}
