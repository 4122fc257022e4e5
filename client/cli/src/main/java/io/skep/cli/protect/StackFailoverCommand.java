package io.skep.cli.protect;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.volume.ProtectionRequest;
import io.skep.apitypes.volume.StackProtectionRoutes;
import io.skep.apitypes.volume.StackTakeover;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.stack.StackTarget;
import io.skep.cli.volume.PeriodicProgress;
import io.skep.cli.volume.VolumeTasks;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep stack failover}: starts a stack on the periodic copy of its data. */
@Command(
        name = "failover",
        description = {
            "Start a stack on its standby's periodic copy, after its node or disk is lost.",
            "States the time since which writes would be lost, and asks. If the old node returns, it keeps its newer files."
        },
        footer = "skep stack failover shop",
        mixinStandardHelpOptions = true)
public class StackFailoverCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private StackTarget target = new StackTarget();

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

    public StackFailoverCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        String stack = resolve(target.daemon(), target.name(terminal));
        CommandContext text = format.isJson() ? terminal.withOutputOnError() : terminal;
        StackTakeover takeover = request(stack, null, true);
        if (takeover.moves().isEmpty()) {
            text.out()
                    .println("Stack " + stack + " has already failed over. To take it home: skep stack failback "
                            + stack);
        }
        Instant oldest = Instant.MAX;
        for (StackTakeover.Move move : takeover.moves()) {
            Instant copiedAt = Objects.requireNonNullElse(move.copiedAt(), Instant.EPOCH);
            oldest = copiedAt.isBefore(oldest) ? copiedAt : oldest;
            text.out()
                    .println(printable("Node " + move.to() + " takes over from " + move.from()
                            + ". The app loses what it wrote to its periodically copied data since "
                            + PeriodicProgress.time(copiedAt) + "."));
            text.out().println(printable("That data is in " + sources(stack, move) + "."));
        }
        if (!dryRun && !takeover.moves().isEmpty()) {
            if (!yes) {
                Confirmation.require(text, "nothing has changed");
            }
            takeover = request(stack, oldest, false);
            follow(text, stack, takeover);
        }
        if (format.isJson()) {
            terminal.printJson(JsonEncoder.object(takeover));
        }
        return 0;
    }

    /** Returns the stack that a name means. */
    protected String resolve(DaemonClient daemon, String name) throws IOException {
        return name;
    }

    /** The name of a host path's record means nothing to its owner. */
    private String sources(String stack, StackTakeover.Move move) throws IOException {
        Map<String, String> sources = new HashMap<>();
        target.daemon()
                .api()
                .findOrEmpty(StackProtectionRoutes.INSPECT.at(stack))
                .data()
                .forEach(item -> sources.put(item.name(), item.source()));
        return move.volumes().stream()
                .map(name -> sources.getOrDefault(name, name))
                .distinct()
                .sorted()
                .collect(Collectors.joining(", "));
    }

    private StackTakeover request(String stack, @Nullable Instant copiedAt, boolean plan) throws IOException {
        return target.daemon()
                .api()
                .call(StackProtectionRoutes.FAIL_OVER
                        .at(stack)
                        .withQuery(new ProtectionRequest.Query(plan))
                        .withBody(new StackTakeover.Request(copiedAt, nodeIsOff)));
    }

    private void follow(CommandContext text, String stack, StackTakeover takeover)
            throws IOException, InterruptedException {
        PeriodicProgress progress = new PeriodicProgress(text, target.daemon()::api);
        for (StackTakeover.Move move : takeover.moves()) {
            progress.awaitTakeover(move.volumes().getFirst(), move.to());
            progress.printKept(move.volumes());
        }
        VolumeTasks.await(text, target.daemon(), List.of(), takeover.services());
        text.out()
                .println("Stack " + stack
                        + " has failed over. When its node is back, take it home with: skep stack failback " + stack);
    }
}
