package io.skep.cli.stack;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.JsonFields;
import io.skep.compose.deploy.DiffRedactor;
import io.skep.compose.deploy.ExistingStacks;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackChange.Action;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep stack diff}: shows what a deployment would change. */
@Command(
        name = "diff",
        description = "Show what deploy would change, and which tasks it would restart.",
        footer = "skep stack diff shop --exit-code",
        mixinStandardHelpOptions = true)
final class StackDiffCommand implements Callable<Integer> {
    private static final int TASKS_SHOWN_MAX = 10;
    private static final int VALUE_LENGTH_MAX = 300;

    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private StackFileOptions files = new StackFileOptions();

    @Mixin
    private StackClusterOptions cluster = new StackClusterOptions();

    @Option(names = "--build", description = "Build the images, to compare them too")
    private boolean build;

    @Option(names = "--exit-code", description = "Exit with 1 if there are changes")
    private boolean exitCode;

    private record Comparison(StackPlan plan, DiffRedactor redactor) {}

    StackDiffCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Comparison comparison;
        try (StackApi api = cluster.connect(terminal)) {
            comparison = StackFindings.report(terminal.err(), diagnostics -> {
                ComposeProject project = files.load(
                        terminal.environment(), new ExistingStacks(api::connect), cluster.services(), diagnostics);
                StackModel stack = files.convert(api, project, cluster.services(), diagnostics);
                DiffRedactor redactor = new DiffRedactor(project.allVariables(), terminal.environment());
                if (build) {
                    return new Comparison(cluster.buildAndPlan(api, stack, terminal, diagnostics), redactor);
                }
                stack.services().stream()
                        .filter(service -> service.build() != null)
                        .forEach(
                                service -> diagnostics.note(
                                        service.origin().get("build"),
                                        "not compared; deploy restarts the tasks if the image changes. Add --build to find out"));
                return new Comparison(
                        cluster.planner(api, stack, terminal, diagnostics).planBeforeBuilds(), redactor);
            });
        }
        StackPlan plan = comparison.plan();
        plan.widenings().forEach(warning -> terminal.err().println("WARNING: " + warning));
        List<StackChange> changes = plan.changes().stream()
                .filter(change -> change.action() != Action.UNCHANGED)
                .toList();
        int code = exitCode && !changes.isEmpty() ? 1 : 0;
        if (format.isJson()) {
            terminal.printJson(changes.stream()
                    .map(change -> json(change, comparison.redactor()))
                    .toList());
            return code;
        }
        changes.forEach(change -> print(change, comparison.redactor(), terminal.out()));
        if (changes.isEmpty()) {
            terminal.out().println(cluster.subject(plan.name()) + " is up to date.");
        }
        return code;
    }

    private static String shortened(String value) {
        return value.length() <= VALUE_LENGTH_MAX ? value : value.substring(0, VALUE_LENGTH_MAX) + "...";
    }

    private static void print(StackChange change, DiffRedactor redactor, PrintWriter out) {
        out.println(
                change.action().name().toLowerCase(Locale.ROOT) + " " + change.kind() + " " + printable(change.name()));
        change.fields().forEach(field -> out.println("  " + line(redactor.redact(field))));
        List<String> tasks = change.restartedTasks();
        if (!tasks.isEmpty()) {
            int more = tasks.size() - TASKS_SHOWN_MAX;
            out.println("  restarts " + String.join(", ", more > 0 ? tasks.subList(0, TASKS_SHOWN_MAX) : tasks)
                    + (more > 0 ? " and " + more + " more" : ""));
        } else if (change.kind().equals("service") && change.action() == Action.UPDATE) {
            out.println("  restarts no running task");
        }
    }

    static String line(StackChange.Field field) {
        return printable(
                field.before().isEmpty()
                        ? "+ " + field.path() + ": " + shortened(field.after())
                        : field.after().isEmpty()
                                ? "- " + field.path() + ": " + shortened(field.before())
                                : "~ " + field.path() + ": " + shortened(field.before()) + " -> "
                                        + shortened(field.after()));
    }

    private static Map<String, Object> json(StackChange change, DiffRedactor redactor) {
        List<Map<String, Object>> fields = change.fields().stream()
                .map(redactor::redact)
                .map(field -> JsonFields.object(
                        Map.entry("Path", field.path()),
                        Map.entry("Before", field.before()),
                        Map.entry("After", field.after())))
                .toList();
        return JsonFields.object(
                Map.entry("Action", change.action().name().toLowerCase(Locale.ROOT)),
                Map.entry("Kind", change.kind()),
                Map.entry("Name", change.name()),
                Map.entry("Fields", fields),
                Map.entry("RestartedTasks", change.restartedTasks()));
    }
}
