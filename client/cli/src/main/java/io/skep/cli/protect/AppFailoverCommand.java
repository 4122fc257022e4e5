package io.skep.cli.protect;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.volume.ProtectionRequest;
import io.skep.apitypes.volume.StackProtectionRoutes;
import io.skep.apitypes.volume.StackTakeover;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.FormatOption;
import io.skep.cli.volume.PeriodicProgress;
import io.skep.common.label.StackLabels;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep app failover}: starts an app on the periodic copy of its data. */
@Command(
        name = "failover",
        description = {
            "Start an app on its standby's periodic copy, after its node or disk is lost.",
            "States the time since which writes would be lost, and asks. If the old node returns, it keeps its newer files."
        },
        footer = "skep app failover shop --node-is-off",
        mixinStandardHelpOptions = true)
final class AppFailoverCommand implements Callable<Integer>, MayLoseData {
    private final CommandContext terminal;

    @Mixin
    private AppTarget target = new AppTarget();

    @Mixin
    private FormatOption format = new FormatOption();

    @Option(names = "--dry-run", description = "Show the plan, and change nothing")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation")
    private boolean yes;

    @Option(
            names = "--node-is-off",
            description = "Confirm that the lost node is switched off, where the cluster cannot stop its tasks")
    private boolean nodeIsOff;

    AppFailoverCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public List<DataLoss> losses() {
        return List.of(DataLoss.of(DataLoss.Kind.WRITES_SINCE_COPY, target.given()));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        String stack = target.find(terminal).key();
        CommandContext text = format.isJson() ? terminal.withOutputOnError() : terminal;
        StackTakeover takeover = presentPlan(text, stack);
        if (!dryRun && !takeover.moves().isEmpty()) {
            if (!yes) {
                Confirmation.require(text, "nothing has changed");
            }
            Instant oldest = takeover.moves().stream()
                    .map(AppFailoverCommand::copiedAt)
                    .min(Comparator.naturalOrder())
                    .orElseThrow();
            takeover = request(stack, new StackTakeover.Request(oldest, nodeIsOff), false);
            follow(text, stack, takeover);
        }
        if (format.isJson()) {
            terminal.printJson(JsonEncoder.object(takeover));
        }
        return 0;
    }

    private StackTakeover presentPlan(CommandContext text, String stack) throws IOException {
        try {
            return presentPlan(text, stack, nodeIsOff);
        } catch (ApiStatusException refusal) {
            if (nodeIsOff || terminal.isLocal()) {
                throw refusal;
            }
            // The dashboard shows the loss before it asks for that statement, and only asks where it helps.
            var _ = presentPlan(text, stack, true);
            throw new NodeMayRunException(refusal);
        }
    }

    private StackTakeover presentPlan(CommandContext text, String stack, boolean off) throws IOException {
        StackTakeover takeover = request(stack, new StackTakeover.Request(null, off), true);
        text.present(new CommandPlan.Failover(stack, withSources(stack, takeover)), AppFailoverCommand::lines);
        return takeover;
    }

    /** The name of a host path's record means nothing to its owner. */
    private List<StackTakeover.Move> withSources(String stack, StackTakeover takeover) throws IOException {
        Map<String, String> sources = new HashMap<>();
        target.daemon()
                .api()
                .findOrEmpty(StackProtectionRoutes.INSPECT.at(stack))
                .data()
                .forEach(item -> sources.put(item.name(), item.source()));
        return takeover.moves().stream()
                .map(move -> new StackTakeover.Move(
                        move.volumes().stream()
                                .map(name -> sources.getOrDefault(name, name))
                                .distinct()
                                .sorted()
                                .toList(),
                        move.from(),
                        move.to(),
                        move.copiedAt()))
                .toList();
    }

    private static Instant copiedAt(StackTakeover.Move move) {
        return Objects.requireNonNullElse(move.copiedAt(), Instant.EPOCH);
    }

    private static List<String> lines(CommandPlan.Failover plan) {
        if (plan.moves().isEmpty()) {
            return List.of(ProtectedApp.subject(plan.app()) + " has already failed over. To take it home: "
                    + StackLabels.command("failback", plan.app()));
        }
        return plan.moves().stream()
                .flatMap(move -> Stream.of(
                        printable("Node " + move.to() + " takes over from " + move.from()
                                + ". The app loses what it wrote to its periodically copied data since "
                                + PeriodicProgress.time(copiedAt(move)) + "."),
                        printable("That data is in " + String.join(", ", move.volumes()) + ".")))
                .toList();
    }

    private StackTakeover request(String stack, StackTakeover.Request conditions, boolean plan) throws IOException {
        return target.daemon()
                .api()
                .call(StackProtectionRoutes.FAIL_OVER
                        .at(stack)
                        .withQuery(new ProtectionRequest.Query(plan))
                        .withBody(conditions));
    }

    private void follow(CommandContext text, String stack, StackTakeover takeover)
            throws IOException, InterruptedException {
        PeriodicProgress progress = new PeriodicProgress(text, target.daemon()::api);
        for (StackTakeover.Move move : takeover.moves()) {
            progress.awaitTakeover(move.volumes().getFirst(), move.to());
            progress.printKept(move.volumes());
        }
        ProtectedApp.await(text, target.daemon(), stack, takeover);
        text.out()
                .println(ProtectedApp.subject(stack) + " has failed over. When its node is back, take it home with: "
                        + StackLabels.command("failback", stack));
    }
}
