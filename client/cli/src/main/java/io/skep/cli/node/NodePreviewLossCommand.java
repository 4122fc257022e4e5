package io.skep.cli.node;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.ByteSizes;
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

/** {@code skep node preview-loss}: shows what the loss of a node would do. */
@Command(
        name = "preview-loss",
        description = "Show which services would stay up, return by themselves, or wait, if a node were lost.",
        footer = "skep node preview-loss oak",
        mixinStandardHelpOptions = true)
final class NodePreviewLossCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NODE", arity = "0..1", description = "Node name or ID (default: each node in turn)")
    private String node = "";

    NodePreviewLossCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView preview = daemon.api().get("/skep/loss-preview?node=" + ApiRequest.encode(node));
        if (format.isJson()) {
            terminal.printJson(preview);
            return CommandLine.ExitCode.OK;
        }
        JsonView usage = daemon.api().get("/skep/usage?tasks=1");
        String separator = "";
        for (JsonView each : preview.list("Nodes")) {
            terminal.out().println(separator + "Without " + JsonFields.text(each, "Node") + ":");
            print(each, preview, usage);
            separator = "\n";
        }
        return CommandLine.ExitCode.OK;
    }

    private void print(JsonView loss, JsonView preview, JsonView usage) {
        String address = JsonFields.text(preview, "FloatingAddress");
        if (!loss.flag("KeepsQuorum")) {
            terminal.out()
                    .println(
                            "  The cluster has no quorum: tasks keep running, but none is replaced. Run three managers.");
        }
        if (address.isEmpty()) {
            terminal.out().println("  Clients that use its address lose the cluster. Set a floating address.");
        } else if (loss.flag("KeepsAddress")) {
            terminal.out().println("  The floating address " + address + " stays reachable.");
        } else {
            terminal.out().println("  No manager is left to hold the floating address " + address + ".");
        }
        printMemory(loss.text("NodeID"), usage);
        List<List<String>> rows = new ArrayList<>(List.of(List.of("SERVICE", "OUTCOME", "DETAIL", "TO CHANGE THAT")));
        for (JsonView service : loss.list("Services")) {
            rows.add(List.of(
                    JsonFields.text(service, "Service"),
                    JsonFields.text(service, "Outcome").replace('-', ' '),
                    JsonFields.text(service, "Reason"),
                    service.text("Fix").isEmpty() ? "-" : JsonFields.text(service, "Fix")));
        }
        if (rows.size() == 1) {
            terminal.out().println("  It runs no tasks.");
        } else {
            TextTable.lines(rows).forEach(line -> terminal.out().println("  " + line));
        }
    }

    /** The outcomes count only reservations, which most services do not have. */
    private void printMemory(String nodeId, JsonView usage) {
        long used = usage.list("Tasks").stream()
                .filter(task -> task.text("NodeID").equals(nodeId))
                .mapToLong(task -> task.number("MemoryBytes"))
                .sum();
        long spare = usage.list("Nodes").stream()
                .filter(other -> !other.text("ID").equals(nodeId))
                .mapToLong(other -> other.number("Host", "MemoryBytes") - other.number("Host", "MemoryUsedBytes"))
                .sum();
        if (used > 0) {
            terminal.out()
                    .println("  Its tasks use " + ByteSizes.format(used) + " of memory, and the other nodes have "
                            + (used > spare ? "only " : "") + ByteSizes.format(spare) + " to spare.");
        }
    }
}
