package io.skep.cli.status;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.StatusEntry;
import io.skep.apitypes.log.CrashLoopFailures;
import io.skep.apitypes.log.LogRoutes;
import io.skep.apitypes.status.Explanation;
import io.skep.cli.command.LogText;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
import io.skep.common.text.ControlCharacters;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.temporal.ChronoUnit;
import java.util.List;

/**
 * The first and the last failure of a crash loop with their last log lines, for {@code skep why} and {@code skep
 * status}.
 */
final class FailureLogs {
    private static final int STATUS_LINES = 3;

    private FailureLogs() {}

    /**
     * Returns the end of the last failure's log, formatted for a finding. Without an answer, the finding stands alone.
     */
    static List<String> lastLines(StatusEntry finding, DaemonClient daemon) {
        if (finding.kind() != Finding.Category.SERVICE
                || !List.of("service", "project").contains(finding.objectType())) {
            return List.of();
        }
        try {
            List<CrashLoopFailures.Failure> failures = daemon.api()
                    .call(LogRoutes.FAILURES.at(finding.id().replace('/', ':')))
                    .failures();
            List<String> lines =
                    failures.isEmpty() ? List.of() : failures.getLast().lines();
            return lines.stream()
                    .skip(Math.max(0, lines.size() - STATUS_LINES))
                    .map(FailureLogs::quote)
                    .toList();
        } catch (IOException _) {
            return List.of();
        }
    }

    private static String quote(String line) {
        return "  | " + LogText.printable(line, false);
    }

    /** Returns the response for a service or task as the manager sent it. */
    static JsonView fetch(Explanation explanation, ApiClient api) throws IOException {
        if (explanation.kind().equals("stack")) {
            return ofStack(explanation, api);
        }
        return explanation.kind().equals("node") || explanation.kind().equals("route")
                ? JsonView.EMPTY
                : api.find(LogRoutes.FAILURES
                        .at(explanation.id().replace('/', ':'))
                        .uri());
    }

    /** Returns the failures of the first service that has any, of those that the findings are about. */
    private static JsonView ofStack(Explanation stack, ApiClient api) throws IOException {
        for (String service : stack.findings().stream()
                .flatMap(finding -> finding.subjects().stream())
                .filter(subject -> subject.startsWith(stack.name() + "_"))
                .map(subject -> subject.split("\\.", 2)[0])
                .distinct()
                .toList()) {
            JsonView failures = api.find(LogRoutes.FAILURES.at(service).uri());
            if (!failures.list("Failures").isEmpty()) {
                return failures;
            }
        }
        return JsonView.EMPTY;
    }

    static void print(CrashLoopFailures loop, PrintWriter out) {
        List<CrashLoopFailures.Failure> failures = loop.failures();
        for (int i = 0; i < failures.size(); i++) {
            CrashLoopFailures.Failure failure = failures.get(i);
            out.println();
            out.println(ControlCharacters.escape(
                    (i < failures.size() - 1 ? "First" : "Last") + " failure of " + failure.name()
                            + " at " + failure.time().truncatedTo(ChronoUnit.SECONDS)
                            + (failure.node().isEmpty() ? "" : " on " + failure.node()) + ": " + failure.reason()
                            + " (skep logs " + failure.taskId() + ")"));
            failure.lines().forEach(line -> out.println(quote(line)));
        }
        loop.warnings().forEach(warning -> out.println("Warning: " + warning));
    }
}
