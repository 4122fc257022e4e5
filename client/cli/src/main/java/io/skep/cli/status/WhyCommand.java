package io.skep.cli.status;

import static io.skep.cli.engine.JsonFields.message;
import static io.skep.cli.engine.JsonFields.printable;
import static io.skep.cli.engine.JsonFields.text;
import static io.skep.cli.engine.JsonFields.texts;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.JsonView;
import io.skep.dashboard.UserErrorText;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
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
        footer = {"skep why shop_web", "skep why --type node oak"},
        mixinStandardHelpOptions = true)
public final class WhyCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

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
        JsonView response = daemon.api()
                .get("/skep/why/" + ApiRequest.encode(name)
                        + (type.isEmpty() ? "" : "?type=" + ApiRequest.encode(type)));
        response = FailureLogs.addTo(response, daemon.api());
        if (format.isJson()) {
            terminal.printJson(response);
            return CommandLine.ExitCode.OK;
        }

        print(response, terminal.out());
        FailureLogs.print(response, terminal.out());
        return 0;
    }

    public static void print(JsonView response, PrintWriter out) {
        out.println(text(response, "Name") + ": " + message(response, "Summary"));
        for (JsonView finding : response.list("Findings")) {
            out.println();
            out.println(names(finding, "Subjects") + ": " + message(finding, "Text"));
            List<JsonView> nodes = finding.list("Nodes");
            int width = nodes.stream()
                    .mapToInt(node -> names(node, "Names").length())
                    .max()
                    .orElse(0);
            for (JsonView node : nodes) {
                String who = names(node, "Names");
                out.println("  " + who + " ".repeat(width - who.length()) + "  "
                        + UserErrorText.clean(String.join("; ", texts(node, "Reasons"))));
            }
            printHints(finding, out);
        }
    }

    public static void printHints(JsonView finding, PrintWriter out) {
        for (JsonView hint : finding.list("Hints")) {
            out.println("  > " + message(hint, "Text"));
            hint.text("Command").lines().forEach(command -> out.println("      " + printable(command)));
        }
    }

    private static String names(JsonView object, String key) {
        String names = String.join(", ", texts(object, key));
        long more = object.number("More");
        if (more == 0) {
            return names;
        }
        // The daemon only counts the nodes that the user may not see.
        return names.isEmpty() ? more + (more == 1 ? " node" : " nodes") : names + " and " + more + " more";
    }
}
