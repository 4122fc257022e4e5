package io.skep.cli;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep stack diff}: shows what a deployment would change. */
@Command(
        name = "diff",
        description = "Show what deploy would change, and which tasks it would restart.",
        mixinStandardHelpOptions = true)
final class StackDiffCommand implements Callable<Integer> {
    private static final int TASKS_SHOWN_MAX = 10;

    private final CommandContext terminal;

    @Mixin
    private StackFileOptions files = new StackFileOptions();

    @Mixin
    private StackClusterOptions cluster = new StackClusterOptions();

    @Option(names = "--build", description = "Build the images, to compare them too")
    private boolean build;

    @Option(names = "--exit-code", description = "Exit with 1 if there are changes")
    private boolean exitCode;

    StackDiffCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        StackPlan plan;
        try (StackApi api = cluster.connect()) {
            plan = StackFindings.report(terminal.err(), diagnostics -> {
                StackModel stack = files.convert(files.load(terminal.environment(), diagnostics), diagnostics);
                if (build) {
                    return cluster.buildAndPlan(api, stack, terminal, diagnostics);
                }
                stack.services().stream()
                        .filter(service -> service.build() != null)
                        .forEach(
                                service -> diagnostics.note(
                                        service.origin().get("build"),
                                        "not compared; deploy restarts the tasks if the image changes. Add --build to find out"));
                return cluster.planner(api, stack, terminal, diagnostics).planBeforeBuilds();
            });
        }
        List<StackChange> changes = plan.changes().stream()
                .filter(change -> change.action() != Action.UNCHANGED)
                .toList();
        changes.forEach(change -> print(change, terminal.out()));
        if (changes.isEmpty()) {
            terminal.out().println("Stack " + plan.name() + " is up to date.");
        }
        return exitCode && !changes.isEmpty() ? 1 : 0;
    }

    private static void print(StackChange change, PrintWriter out) {
        out.println(
                change.action().name().toLowerCase(Locale.ROOT) + " " + change.kind() + " " + printable(change.name()));
        for (StackChange.Field field : change.fields()) {
            String line = field.before().isEmpty()
                    ? "+ " + field.path() + ": " + field.after()
                    : field.after().isEmpty()
                            ? "- " + field.path() + ": " + field.before()
                            : "~ " + field.path() + ": " + field.before() + " -> " + field.after();
            out.println("  " + printable(line));
        }
        List<String> tasks = change.restartedTasks();
        if (!tasks.isEmpty()) {
            int more = tasks.size() - TASKS_SHOWN_MAX;
            out.println("  restarts " + String.join(", ", more > 0 ? tasks.subList(0, TASKS_SHOWN_MAX) : tasks)
                    + (more > 0 ? " and " + more + " more" : ""));
        } else if (change.kind().equals("service") && change.action() == Action.UPDATE) {
            out.println("  restarts no running task");
        }
    }
}
