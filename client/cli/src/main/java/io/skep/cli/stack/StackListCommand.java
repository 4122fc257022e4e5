package io.skep.cli.stack;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.json.JsonEnums;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackListing;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code skep stack ls}: lists the stacks. */
@Command(
        name = "ls",
        description =
                "List stacks, with their running tasks, their ports, and whether they would survive the loss of a node.",
        footer = "skep stack ls",
        mixinStandardHelpOptions = true)
final class StackListCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    StackListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        List<StackListing.Stack> stacks;
        Map<String, AppVerdict> verdicts;
        try (StackApi api = new StackApi(daemon::connect)) {
            stacks = new StackListing(api).stacks();
            verdicts = api.verdicts();
        }
        if (format.isJson()) {
            terminal.out()
                    .println(JsonText.compact(stacks.stream()
                            .map(stack -> json(stack, verdicts.get(stack.name())))
                            .toList()));
            return 0;
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("NAME", "SERVICES", "TASKS", "PORTS", "IF A NODE IS LOST"));
        for (StackListing.Stack stack : stacks) {
            AppVerdict verdict = verdicts.get(stack.name());
            rows.add(List.of(
                    printable(stack.name()),
                    String.valueOf(stack.services()),
                    stack.running() + "/" + stack.desired(),
                    printable(String.join(", ", stack.ports())),
                    verdict == null ? "-" : verdict.describe()));
        }
        TextTable.lines(rows).forEach(terminal.out()::println);
        return 0;
    }

    private static Map<String, Object> json(StackListing.Stack stack, @Nullable AppVerdict verdict) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("Name", stack.name());
        fields.put("Services", stack.services());
        fields.put("RunningTasks", stack.running());
        fields.put("DesiredTasks", stack.desired());
        fields.put("Ports", stack.ports());
        if (verdict != null) {
            fields.put("Verdict", JsonEnums.name(verdict.verdict()));
            fields.put("Unattended", verdict.unattended());
            fields.put("LossSeconds", verdict.lossSeconds());
        }
        return fields;
    }
}
