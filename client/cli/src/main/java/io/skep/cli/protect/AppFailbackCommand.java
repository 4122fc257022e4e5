package io.skep.cli.protect;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.volume.MoveDetails;
import io.skep.apitypes.volume.ProtectionRequest;
import io.skep.apitypes.volume.StackProtectionRoutes;
import io.skep.apitypes.volume.StackTakeover;
import io.skep.apitypes.volume.VolumeMoveRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.volume.MoveFollower;
import io.skep.cli.volume.PeriodicProgress;
import io.skep.common.label.StackLabels;
import io.skep.dashboard.report.CommandPlan;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep app failback}: moves an app's data back to the node that it has failed over from. */
@Command(
        name = "failback",
        description = {
            "Take an app home to the node and directories that it has failed over from.",
            "Nothing is lost: the tasks stop while the last changes are copied. The move continues if this command is interrupted."
        },
        footer = {"skep app failback --all", "skep app failback shop"},
        mixinStandardHelpOptions = true)
final class AppFailbackCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private AppTarget target = new AppTarget();

    @Mixin
    private FormatOption format = new FormatOption();

    @Option(names = "--all", description = "All apps that are away from home")
    private boolean all;

    @Option(names = "--dry-run", description = "Show the plan, and change nothing")
    private boolean dryRun;

    AppFailbackCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (!all) {
            var _ = takeHome(target.find(terminal).key());
            return 0;
        } else if (format.isJson()) {
            throw new IOException("conflicting options: --all takes no --format json");
        }
        AppFailures failures = new AppFailures(terminal);
        List<AppKey> moved = new ArrayList<>();
        for (AppKey app : target.all()) {
            failures.attempt(app, () -> {
                if (takeHome(app.key())) {
                    moved.add(app);
                }
            });
        }
        failures.requireNone("not back home:");
        if (moved.isEmpty()) {
            terminal.out().println("No app is away from home.");
        }
        return 0;
    }

    /** Returns whether the app was away. */
    private boolean takeHome(String stack) throws IOException, InterruptedException {
        CommandContext text = format.isJson() ? terminal.withOutputOnError() : terminal;
        DaemonClient daemon = target.daemon();
        StackTakeover takeover = daemon.api()
                .call(StackProtectionRoutes.FAIL_BACK.at(stack).withQuery(new ProtectionRequest.Query(dryRun)));
        text.report(new CommandPlan.Failback(stack, takeover.moves()));
        takeover.moves().stream()
                .map(move -> (dryRun ? "Would move " : "Moving ") + "the data of " + StackLabels.title(stack) + " from "
                        + move.from() + " to " + move.to() + ".")
                .distinct()
                .forEach(line -> text.out().println(printable(line)));
        for (StackTakeover.Move move : takeover.moves()) {
            if (!dryRun) {
                String volume = move.volumes().getFirst();
                MoveDetails ended = MoveFollower.follow(
                        text, daemon, volume, daemon.api().call(VolumeMoveRoutes.INSPECT.at(volume)));
                if (ended.phase() != MoveDetails.Phase.COMPLETED) {
                    throw new IOException(printable(
                            StackLabels.title(stack) + " stays on node " + move.from() + ": " + ended.message()));
                }
            }
        }
        List<String> volumes = takeover.moves().stream()
                .flatMap(move -> move.volumes().stream())
                .toList();
        if (volumes.isEmpty() && all) {
            return false;
        } else if (volumes.isEmpty()) {
            text.out().println(ProtectedApp.subject(stack) + " has no data that is away from home.");
        } else if (!dryRun) {
            ProtectedApp.await(text, daemon, stack, takeover);
            text.out().println(ProtectedApp.subject(stack) + " is back home.");
            new PeriodicProgress(text, daemon::api).printKept(volumes);
        }
        if (format.isJson()) {
            terminal.printJson(JsonEncoder.object(takeover));
        }
        return !volumes.isEmpty();
    }
}
