package io.skep.cli.status;

import static io.skep.cli.engine.JsonFields.message;
import static io.skep.cli.engine.JsonFields.objects;
import static io.skep.cli.engine.JsonFields.printable;
import static io.skep.cli.engine.JsonFields.text;
import static io.skep.cli.engine.JsonFields.texts;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.dashboard.UserErrorText;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep why}: explains the state of a service, task or node. */
@Command(
        name = "why",
        description = {
            "Explain why tasks are pending, were moved, restarted or rejected, and suggest fixes.",
            "Works with any manager."
        },
        mixinStandardHelpOptions = true)
public final class WhyCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient engine = new DaemonClient();

    @Option(
            names = "--type",
            paramLabel = "TYPE",
            defaultValue = "",
            description = "Object type, if NAME is ambiguous: service, task or node")
    private String type = "";

    @Parameters(paramLabel = "NAME", description = "Name or ID of a service, task (such as web.2) or node")
    private String name = "";

    public WhyCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Map<?, ?> response = engine.get(
                "/skep/why/" + ApiRequest.encode(name) + (type.isEmpty() ? "" : "?type=" + ApiRequest.encode(type)));
        print(response, terminal.out());
        return 0;
    }

    public static void print(Map<?, ?> response, PrintWriter out) {
        out.println(text(response, "Name") + ": " + message(response, "Summary"));
        for (Map<?, ?> finding : objects(response, "Findings")) {
            out.println();
            out.println(names(finding, "Subjects") + ": " + message(finding, "Text"));
            List<Map<?, ?>> nodes = objects(finding, "Nodes");
            int width = nodes.stream()
                    .mapToInt(node -> names(node, "Names").length())
                    .max()
                    .orElse(0);
            for (Map<?, ?> node : nodes) {
                String who = names(node, "Names");
                out.println("  " + who + " ".repeat(width - who.length()) + "  "
                        + UserErrorText.clean(String.join("; ", texts(node, "Reasons"))));
            }
            printHints(finding, out);
        }
    }

    public static void printHints(Map<?, ?> finding, PrintWriter out) {
        for (Map<?, ?> hint : objects(finding, "Hints")) {
            out.println("  > " + message(hint, "Text"));
            if (hint.get("Command") instanceof String commands) {
                commands.lines().forEach(command -> out.println("      " + printable(command)));
            }
        }
    }

    private static String names(Map<?, ?> object, String key) {
        String names = String.join(", ", texts(object, key));
        if (!(object.get("More") instanceof Number more) || more.intValue() == 0) {
            return names;
        }
        // What may not be named is only counted.
        return names.isEmpty()
                ? more.intValue() + (more.intValue() == 1 ? " node" : " nodes")
                : names + " and " + more.intValue() + " more";
    }
}
