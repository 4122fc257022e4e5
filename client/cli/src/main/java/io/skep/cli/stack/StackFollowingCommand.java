package io.skep.cli.stack;

import static io.skep.cli.stack.FollowedStackClient.abbreviate;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.HumanDuration;
import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.JsonText;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep stack following}: shows the stacks that are deployed from git. */
@Command(
        name = "following",
        description =
                "List the stacks that follow a git repository, or show the commit, drift, webhook and history of one.",
        footer = {"skep stack following", "skep stack following shop", "skep stack following shop --log"},
        mixinStandardHelpOptions = true)
final class StackFollowingCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    @Parameters(paramLabel = "NAME", arity = "0..1", description = "Name of a stack")
    private @Nullable String name;

    @Option(
            names = "--log",
            paramLabel = "COMMIT",
            arity = "0..1",
            description = "Print the log of a commit's deployment (default: the latest)")
    private @Nullable String log;

    StackFollowingCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        if (name == null && log != null) {
            throw new IOException("name the stack before --log: skep stack following NAME --log");
        }
        ApiClient api = daemon.api();
        JsonView response =
                api.get(name == null ? FollowedStackClient.PATH : new FollowedStackClient(api, name).path());
        JsonView shown = log == null ? response : deployment(response, log);
        if (format.isJson()) {
            terminal.out().println(JsonText.compact(Objects.requireNonNullElse(shown.value(), List.of())));
        } else if (name == null) {
            printList(shown);
        } else if (log != null) {
            printLog(shown);
        } else {
            printSummary(shown, webhook(api, shown.text("WebhookPath")));
            printHistory(shown);
        }
        return 0;
    }

    private static JsonView deployment(JsonView stack, String commit) throws IOException {
        return stack.list("Deployments").stream()
                .filter(each -> each.text("Commit").startsWith(commit.toLowerCase(Locale.ROOT)))
                .findFirst()
                .orElseThrow(() -> new IOException("the history of stack " + stack.text("Name")
                        + (commit.isEmpty() ? " is empty" : " has no commit " + commit)));
    }

    private void printList(JsonView stacks) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("NAME", "STATE", "COMMIT", "DRIFT", "REPOSITORY"));
        for (JsonView stack : stacks.list()) {
            rows.add(List.of(
                    stack.text("Name"),
                    stack.text("State"),
                    abbreviate(stack.text("AppliedCommit")),
                    stack.strings("Drift").isEmpty() ? "no" : "yes",
                    stack.text("URL")));
        }
        print(rows);
    }

    private void printLog(JsonView deployment) {
        terminal.out().println("Commit " + abbreviate(deployment.text("Commit")) + ": " + deployment.text("State"));
        Stream.of("Log", "Error")
                .flatMap(field -> deployment.text(field).lines())
                .forEach(terminal.out()::println);
    }

    private void printSummary(JsonView stack, String webhook) {
        List<List<String>> rows = new ArrayList<>();
        addField(rows, "Repository", stack.text("URL"));
        addField(rows, "Branch", stack.text("Branch"));
        addField(rows, "Path", stack.text("Path"));
        addField(rows, "Files", String.join(", ", stack.strings("ComposeFiles")));
        addField(rows, "Runs as", stack.text("Owner"));
        addField(rows, "Credentials", String.join(", ", stack.strings("Credentials")));
        addField(rows, "Webhook", webhook);
        addField(rows, "State", stack.text("State") + "\n" + stack.text("Error"));
        addField(rows, "Applied", stack.text("AppliedCommit"));
        addField(rows, "Drift", String.join("\n", stack.strings("Drift")));
        print(rows);
    }

    private static void addField(List<List<String>> rows, String label, String value) {
        int first = rows.size();
        value.lines().forEach(line -> rows.add(List.of(rows.size() == first ? label + ":" : "", line)));
    }

    /** Prefers a public name, which a hosted git service can reach. */
    private static String webhook(ApiClient api, String path) throws IOException {
        if (path.isEmpty()) {
            return "";
        }
        JsonView proxy = api.get("/skep/proxy");
        String port = proxy.number("HTTPSPort") == 443 ? "" : ":" + proxy.number("HTTPSPort");
        return proxy.list("Routes").stream()
                .filter(_ -> proxy.flag("Enabled"))
                .min(Comparator.comparing(route -> route.text("Access").equals("lan")))
                .map(route -> "https://" + route.text("Host") + port + path)
                .orElse("none; it needs the proxy, with at least one name");
    }

    private void printHistory(JsonView stack) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("COMMIT", "STATE", "STARTED", "SUBJECT"));
        for (JsonView deployment : stack.list("Deployments")) {
            Duration age = Duration.between(
                    Instant.parse(deployment.text("StartedAt")),
                    terminal.clock().instant());
            rows.add(List.of(
                    abbreviate(deployment.text("Commit")),
                    deployment.text("State"),
                    HumanDuration.format(age) + " ago",
                    deployment.text("Subject")));
        }
        terminal.out().println();
        print(rows);
    }

    private void print(List<List<String>> rows) {
        TextTable.lines(rows).forEach(terminal.out()::println);
    }
}
