package io.skep.cli.status;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.RejectionGroup;
import io.skep.apitypes.log.LogRoutes;
import io.skep.apitypes.status.Explanation;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import io.skep.dashboard.UserErrorText;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep why}: explains the state of a service, task or node. */
@Command(
        name = "why",
        description = {
            "Explain what is wrong with an app, a service, a task or a node, and suggest fixes.",
            "Works with any manager."
        },
        footer = {"skep why shop", "skep why photos.home", "skep why --type node oak"},
        mixinStandardHelpOptions = true)
public final class WhyCommand implements Callable<Integer> {
    private final CommandContext terminal;
    private final Names resolver;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(
            names = "--type",
            paramLabel = "TYPE",
            defaultValue = "",
            description = "Object type, if NAME is ambiguous: service, task, node, route, project or stack")
    private String type = "";

    @Parameters(
            paramLabel = "NAME",
            description = "Name or ID of an app, service, task (such as web.2) or node, or an HTTPS name")
    private String name = "";

    /** Resolves the names that only the client knows, such as those of the project's services. */
    @FunctionalInterface
    public interface Names {
        @Nullable
        String reference(CommandContext terminal, ApiClient api, String name) throws IOException;
    }

    public WhyCommand(CommandContext terminal, Names resolver) {
        this.resolver = resolver;
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView response = explain(daemon.api());
        Explanation explanation = StatusRoutes.WHY.response().read(response);
        JsonView failures = FailureLogs.fetch(explanation, daemon.api());
        if (format.isJson()) {
            Map<String, @Nullable Object> fields = new LinkedHashMap<>(response.fields());
            fields.putAll(failures.fields());
            terminal.printJson(new JsonView(fields));
        } else {
            print(explanation, terminal.out());
            FailureLogs.print(LogRoutes.FAILURES.response().read(failures), terminal.out());
        }
        return CommandLine.ExitCode.OK;
    }

    private JsonView explain(ApiClient api) throws IOException {
        Explanation.Query query = new Explanation.Query(type);
        try {
            return api.json(StatusRoutes.WHY.at(name).withQuery(query));
        } catch (ApiStatusException e) {
            String reference =
                    e.status() == 404 && !type.equals("node") ? resolver.reference(terminal, api, name) : null;
            if (reference == null) {
                throw e;
            }
            return api.json(StatusRoutes.WHY.at(reference).withQuery(query));
        }
    }

    public static void print(Explanation response, PrintWriter out) {
        out.println(printable(response.name()) + ": " + printable(UserErrorText.clean(response.summary())));
        for (Explanation.Entry finding : response.findings()) {
            out.println();
            out.println(
                    names(finding.subjects(), finding.more()) + ": " + printable(UserErrorText.clean(finding.text())));
            List<RejectionGroup> nodes = finding.rejections();
            int width = nodes.stream()
                    .mapToInt(node -> names(node.names(), node.more()).length())
                    .max()
                    .orElse(0);
            for (RejectionGroup node : nodes) {
                String who = names(node.names(), node.more());
                out.println("  " + who + " ".repeat(width - who.length()) + "  "
                        + UserErrorText.clean(String.join(
                                "; ",
                                node.reasons().stream()
                                        .map(JsonFields::printable)
                                        .toList())));
            }
            printHints(finding.hints(), out);
        }
    }

    public static void printHints(List<Hint> hints, PrintWriter out) {
        for (Hint hint : hints) {
            out.println("  > " + printable(UserErrorText.clean(hint.text())));
            hint.command().lines().forEach(command -> out.println("      " + printable(command)));
        }
    }

    private static String names(List<String> first, int more) {
        String names = printable(String.join(", ", first));
        if (more == 0) {
            return names;
        }
        // The daemon only counts the nodes that the user may not see.
        return names.isEmpty() ? more + (more == 1 ? " node" : " nodes") : names + " and " + more + " more";
    }
}
