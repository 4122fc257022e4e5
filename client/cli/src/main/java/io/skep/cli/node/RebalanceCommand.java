package io.skep.cli.node;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.JsonView;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code skep node rebalance}: shows the plan, and starts, follows or cancels a rebalance. */
@Command(
        name = "rebalance",
        description = {
            "Even out the tasks of replicated services across the nodes.",
            "Tasks move one at a time, and each stops only when its replacement runs. Tasks with data on their node stay."
                    + " The rebalance continues if this command is interrupted; repeat the command to follow it again."
        },
        footer = "skep node rebalance --dry-run",
        mixinStandardHelpOptions = true)
public final class RebalanceCommand implements Callable<Integer> {
    private static final String PATH = "/skep/rebalance";
    private static final PollLoop POLL = PollLoop.backingOff(Duration.ofMillis(500), 2);

    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(names = "--dry-run", description = "Show the moves and change nothing")
    private boolean dryRun;

    @Option(
            names = {"-d", "--detach"},
            description = "Start the rebalance and exit")
    private boolean detach;

    @Option(names = "--cancel", description = "Cancel the running rebalance; finished moves stay")
    private boolean cancel;

    public RebalanceCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        format.requireDryRunForJson(dryRun);
        if (Stream.of(dryRun, detach, cancel).filter(given -> given).count() > 1) {
            throw new ParameterException(spec.commandLine(), "specify only one of --dry-run, --detach and --cancel");
        }
        if (cancel) {
            terminal.out()
                    .println("Cancelled the rebalance after "
                            + moves(daemon.api().delete(PATH)) + ".");
            return CommandLine.ExitCode.OK;
        }
        JsonView run = daemon.api().get(PATH);
        if (dryRun || !isRunning(run)) {
            JsonView plan = daemon.api().get(PATH + "/plan");
            if (format.isJson()) {
                terminal.printJson(plan);
                return CommandLine.ExitCode.OK;
            }

            print(plan);
            if (dryRun || plan.list("Moves").isEmpty()) {
                return CommandLine.ExitCode.OK;
            }
            run = daemon.api().post(PATH, Map.of());
        } else {
            terminal.out().println("A rebalance is already running.");
        }
        if (!detach) {
            finish(follow(run));
        }
        return CommandLine.ExitCode.OK;
    }

    private static boolean isRunning(JsonView run) {
        return JsonFields.text(run, "State").equals("running");
    }

    private static String moves(JsonView run) {
        String count = JsonFields.text(run, "Moved");
        return count + (count.equals("1") ? " move" : " moves");
    }

    private void print(JsonView plan) {
        PrintWriter out = terminal.out();
        List<JsonView> moves = plan.list("Moves");
        if (moves.isEmpty()) {
            out.println("No move would make the cluster more even.");
        } else {
            printTable(List.of("TASK", "FROM", "TO"), moves, "Task", "From", "To");
            if (plan.flag("Truncated")) {
                out.println("More moves are planned after these.");
            }
            out.println();
            printTable(List.of("NODE", "TASKS", "AFTERWARDS"), plan.list("Nodes"), "Name", "Before", "After");
        }
        for (JsonView skipped : plan.list("Skipped")) {
            out.println("Service " + JsonFields.text(skipped, "Service") + " stays: "
                    + JsonFields.text(skipped, "Reason") + ".");
        }
        if (plan.flag("Unsettled")) {
            out.println("Tasks that are not running yet stay where they are.");
        }
    }

    private void printTable(List<String> header, List<JsonView> objects, String... keys) {
        List<List<String>> rows = new ArrayList<>(List.of(header));
        objects.forEach(object -> rows.add(
                Stream.of(keys).map(key -> JsonFields.text(object, key)).toList()));
        TextTable.lines(rows).forEach(terminal.out()::println);
    }

    private JsonView follow(JsonView started) throws IOException, InterruptedException {
        JsonView run = started;
        PollLoop.OutageLimit outage = terminal.outageLimit("the rebalance");
        String printed = "";
        while (isRunning(run)) {
            JsonView move = run.at("Current");
            if (move.has() && !JsonFields.text(move, "TaskID").equals(printed)) {
                printed = JsonFields.text(move, "TaskID");
                terminal.out()
                        .println("Moving " + JsonFields.text(move, "Task") + " from " + JsonFields.text(move, "From")
                                + " to " + JsonFields.text(move, "To") + ".");
            }
            run = POLL.until(_ -> outage.attempt(() -> daemon.api().get(PATH)));
        }
        return run;
    }

    private void finish(JsonView run) throws IOException {
        List<String> failures = run.list("Failures").stream()
                .map(failure -> JsonFields.message(failure, "Error"))
                .toList();
        if (!failures.isEmpty()) {
            throw new IOException("the rebalance is incomplete after " + moves(run) + ": " + String.join("\n", failures)
                    + "\nThe tasks of these services keep running where they are.");
        }
        if (JsonFields.text(run, "State").equals("cancelled")) {
            throw new IOException("the rebalance was cancelled after " + moves(run));
        }
        terminal.out().println("Rebalanced with " + moves(run) + ".");
    }
}
