package io.skep.cli.stack;

import static io.skep.cli.stack.FollowedStackClient.abbreviate;
import static java.util.Objects.requireNonNullElse;

import io.skep.apitypes.follow.FollowRoutes;
import io.skep.apitypes.follow.FollowedStackDetails;
import io.skep.apitypes.follow.FollowedStackDetails.Deployment;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.proxy.ProxyDetails;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
import io.skep.common.text.HumanDuration;
import io.skep.http.ApiClient;
import io.skep.http.JsonText;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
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
        if (name != null && log != null) {
            printLog(deployment(api.call(FollowRoutes.INSPECT.at(name)), log));
        } else if (format.isJson()) {
            JsonView response = api.json(name == null ? FollowRoutes.LIST.at() : FollowRoutes.INSPECT.at(name));
            terminal.out().println(JsonText.compact(requireNonNullElse(response.value(), List.of())));
        } else if (name == null) {
            printList(api.call(FollowRoutes.LIST.at()));
        } else {
            FollowedStackDetails stack = api.call(FollowRoutes.INSPECT.at(name));
            printSummary(stack, webhook(api, stack.webhookPath()));
            printHistory(stack);
        }
        return 0;
    }

    private static Deployment deployment(FollowedStackDetails stack, String commit) throws IOException {
        return stack.deployments().stream()
                .filter(each -> each.commit().startsWith(commit.toLowerCase(Locale.ROOT)))
                .findFirst()
                .orElseThrow(() -> new IOException("the history of stack " + stack.name()
                        + (commit.isEmpty() ? " is empty" : " has no commit " + commit)));
    }

    private void printList(List<FollowedStackDetails> stacks) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("NAME", "STATE", "COMMIT", "DRIFT", "REPOSITORY"));
        for (FollowedStackDetails stack : stacks) {
            rows.add(List.of(
                    stack.name(),
                    JsonEnums.name(stack.state()),
                    abbreviate(stack.appliedCommit()),
                    stack.drift().isEmpty() ? "no" : "yes",
                    stack.url()));
        }
        print(rows);
    }

    private void printLog(Deployment deployment) {
        if (format.isJson()) {
            terminal.out().println(JsonText.compact(JsonEncoder.tree(deployment)));
            return;
        }
        terminal.out().println("Commit " + abbreviate(deployment.commit()) + ": " + JsonEnums.name(deployment.state()));
        Stream.of(requireNonNullElse(deployment.log(), ""), deployment.error())
                .flatMap(String::lines)
                .forEach(terminal.out()::println);
    }

    private void printSummary(FollowedStackDetails stack, String webhook) {
        List<List<String>> rows = new ArrayList<>();
        addField(rows, "Repository", stack.url());
        addField(rows, "Branch", stack.branch());
        addField(rows, "Path", stack.path());
        addField(rows, "Files", String.join(", ", stack.composeFiles()));
        addField(rows, "Runs as", stack.owner());
        addField(rows, "Credentials", String.join(", ", stack.credentials()));
        addField(rows, "Webhook", webhook);
        addField(rows, "State", JsonEnums.name(stack.state()) + "\n" + stack.error());
        addField(rows, "Applied", stack.appliedCommit());
        addField(rows, "Drift", String.join("\n", stack.drift()));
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
        ProxyDetails proxy = api.call(HttpsProxyRoutes.STATUS.at());
        String port = proxy.httpsPort() == 443 ? "" : ":" + proxy.httpsPort();
        return proxy.routes().stream()
                .filter(_ -> proxy.enabled())
                .min(Comparator.comparing(route -> route.access() == ProxyDetails.Access.LAN))
                .map(route -> "https://" + route.host() + port + path)
                .orElse("none; it needs the proxy, with at least one name");
    }

    private void printHistory(FollowedStackDetails stack) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("COMMIT", "STATE", "STARTED", "SUBJECT"));
        for (Deployment deployment : stack.deployments()) {
            Duration age =
                    Duration.between(deployment.startedAt(), terminal.clock().instant());
            rows.add(List.of(
                    abbreviate(deployment.commit()),
                    JsonEnums.name(deployment.state()),
                    HumanDuration.format(age) + " ago",
                    deployment.subject()));
        }
        terminal.out().println();
        print(rows);
    }

    private void print(List<List<String>> rows) {
        TextTable.lines(rows).forEach(terminal.out()::println);
    }
}
