package io.skep.cli.node;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.balance.BalanceRoutes;
import io.skep.apitypes.balance.DrainForecast;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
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
        var call = BalanceRoutes.PREVIEW_DRAIN.at(node);
        if (format.isJson()) {
            terminal.printJson(daemon.api().json(call));
            return CommandLine.ExitCode.OK;
        }
        DrainForecast preview = daemon.api().call(call);

        List<List<String>> tasks = new ArrayList<>(List.of(List.of("TASK", "ACTION", "TO", "REASON")));
        for (DrainForecast.Task task : preview.tasks()) {
            tasks.add(List.of(
                    printable(task.name()),
                    JsonEnums.name(task.action()),
                    target(task.to()),
                    printable(task.reason())));
        }
        TextTable.lines(tasks).forEach(terminal.out()::println);
        List<DrainForecast.Volume> volumes = preview.volumes();
        if (!volumes.isEmpty()) {
            List<List<String>> data = new ArrayList<>(List.of(List.of("DATA", "KIND", "ACTION", "TO", "REASON")));
            for (DrainForecast.Volume volume : volumes) {
                data.add(List.of(
                        printable(volume.name()),
                        JsonEnums.name(volume.kind()),
                        volume.moves() ? "moves" : "stays",
                        target(volume.to()),
                        printable(volume.reason())));
            }
            terminal.out().println();
            TextTable.lines(data).forEach(terminal.out()::println);
        }
        DrainReport.printWarnings(terminal, preview);
        return CommandLine.ExitCode.OK;
    }

    private static String target(String name) {
        return name.isEmpty() ? "-" : printable(name);
    }
}
