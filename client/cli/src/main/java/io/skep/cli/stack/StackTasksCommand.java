package io.skep.cli.stack;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackListing;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep stack ps}: lists the tasks of a stack. */
@Command(
        name = "ps",
        description = "List the tasks of a stack, with their ports.",
        footer = "skep stack ps shop --all",
        mixinStandardHelpOptions = true)
final class StackTasksCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private StackTarget target = new StackTarget();

    @Option(
            names = {"-a", "--all"},
            description = "Also list the tasks that were replaced")
    private boolean all;

    @Mixin
    private FormatOption format = new FormatOption();

    StackTasksCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        List<StackListing.Task> tasks;
        try (StackApi api = target.connect()) {
            tasks = new StackListing(api).tasks(target.name(terminal), all);
        }
        if (format.isJson()) {
            terminal.out()
                    .println(JsonText.compact(
                            tasks.stream().map(StackTasksCommand::json).toList()));
            return 0;
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("NAME", "IMAGE", "NODE", "STATE", "PORTS", "ERROR"));
        for (StackListing.Task task : tasks) {
            rows.add(List.of(
                    printable(task.name()),
                    printable(task.image().split("@", 2)[0]),
                    printable(task.node()),
                    task.state(),
                    printable(String.join(", ", task.ports())),
                    printable(task.error())));
        }
        TextTable.lines(rows).forEach(terminal.out()::println);
        return 0;
    }

    private static Map<String, Object> json(StackListing.Task task) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("ID", task.id());
        fields.put("Name", task.name());
        fields.put("Service", task.service());
        fields.put("Image", task.image());
        fields.put("Node", task.node());
        fields.put("DesiredState", task.desiredState());
        fields.put("State", task.state());
        fields.put("Error", task.error());
        fields.put("Ports", task.ports());
        return fields;
    }
}
