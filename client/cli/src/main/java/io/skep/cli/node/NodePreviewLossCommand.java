package io.skep.cli.node;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.balance.BalanceRoutes;
import io.skep.apitypes.balance.LossForecast;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.usage.UsageReport;
import io.skep.apitypes.usage.UsageRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ByteSizes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep node preview-loss}: shows what the loss of a node would do. */
@Command(
        name = "preview-loss",
        description = "Show which services and apps would stay up, return by themselves, or wait, if a node were lost.",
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
        var call = BalanceRoutes.PREVIEW_LOSS.at().withQuery(new LossForecast.Query(node));
        if (format.isJson()) {
            terminal.printJson(daemon.api().json(call));
            return CommandLine.ExitCode.OK;
        }
        LossForecast preview = daemon.api().call(call);
        UsageReport usage = daemon.api().call(UsageRoutes.CURRENT.at().withQuery(new UsageReport.Query(true)));
        String separator = "";
        for (LossForecast.Node each : preview.nodes()) {
            terminal.out().println(separator + "Without " + printable(each.node()) + ":");
            print(each, preview, usage);
            separator = "\n";
        }
        return CommandLine.ExitCode.OK;
    }

    private void print(LossForecast.Node loss, LossForecast preview, UsageReport usage) {
        String address = printable(preview.floatingAddress());
        if (!loss.keepsQuorum()) {
            terminal.out()
                    .println(
                            "  The cluster has no quorum: tasks keep running, but none is replaced. Run three managers.");
        }
        if (address.isEmpty()) {
            terminal.out().println("  Clients that use its address lose the cluster. Set a floating address.");
        } else if (loss.keepsAddress()) {
            terminal.out().println("  The floating address " + address + " stays reachable.");
        } else {
            terminal.out().println("  No manager is left to hold the floating address " + address + ".");
        }
        printMemory(loss.nodeId(), usage);
        List<List<String>> rows = new ArrayList<>(List.of(List.of("SERVICE", "OUTCOME", "DETAIL", "TO CHANGE THAT")));
        for (LossForecast.Service service : loss.services()) {
            rows.add(List.of(
                    printable(service.service()),
                    JsonEnums.name(service.outcome()).replace('-', ' '),
                    printable(service.reason()),
                    service.fix().isEmpty() ? "-" : printable(service.fix())));
        }
        if (rows.size() == 1) {
            terminal.out().println("  It runs no tasks.");
        } else {
            TextTable.lines(rows).forEach(line -> terminal.out().println("  " + line));
        }
        printApps(loss.apps());
    }

    private void printApps(List<LossForecast.App> apps) {
        List<List<String>> rows = new ArrayList<>(List.of(List.of("APP", "OUTCOME", "DETAIL")));
        for (LossForecast.App app : apps) {
            boolean promises = app.outcome() == LossForecast.AppOutcome.RETURNS
                    || app.outcome() == LossForecast.AppOutcome.RETURNS_AFTER_COMMAND;
            rows.add(List.of(
                    printable(StackLabels.appName(app.app())),
                    JsonEnums.name(app.outcome()).replace('-', ' ')
                            + (promises && !app.confirmed() ? ", not confirmed" : ""),
                    printable(app.reason())));
        }
        if (!apps.isEmpty()) {
            terminal.out().println();
            TextTable.lines(rows).forEach(line -> terminal.out().println("  " + line));
        }
    }

    /** The outcomes count only reservations, which most services do not have. */
    private void printMemory(String nodeId, UsageReport usage) {
        long used = Stream.ofNullable(usage.tasks())
                .flatMap(List::stream)
                .filter(task -> task.nodeId().equals(nodeId))
                .mapToLong(UsageReport.Task::memoryBytes)
                .sum();
        long spare = usage.nodes().stream()
                .filter(other -> !other.id().equals(nodeId))
                .flatMap(other -> Stream.ofNullable(other.host()))
                .mapToLong(host -> host.memoryBytes() - host.memoryUsedBytes())
                .sum();
        if (used > 0) {
            terminal.out()
                    .println("  Its tasks use " + ByteSizes.format(used) + " of memory, and the other nodes have "
                            + (used > spare ? "only " : "") + ByteSizes.format(spare) + " to spare.");
        }
    }
}
