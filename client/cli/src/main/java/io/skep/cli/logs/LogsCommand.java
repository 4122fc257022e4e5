package io.skep.cli.logs;

import io.skep.apitypes.log.LogRoutes;
import io.skep.apitypes.log.LogSearchEntry;
import io.skep.apitypes.log.LogSearchQuery;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.service.ProjectOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.ControlCharacters;
import io.skep.common.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep logs}: prints, searches and follows the logs of stacks, services and tasks. */
@Command(
        name = "logs",
        description = {
            "Print, search or follow the logs of services.",
            "Lines are merged by time, and include the tasks that were replaced or removed in the last 14 days."
        },
        footer = {"skep logs -f --tail 20 web", "skep logs --since 3d --grep timeout shop"},
        mixinStandardHelpOptions = true)
public final class LogsCommand implements Callable<Integer> {
    private static final String DISCONNECTED =
            "lost the connection to the manager while reading logs; run the command again";

    private final CommandContext raw;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Mixin
    private FormatOption format = new FormatOption();

    @Parameters(paramLabel = "SERVICE", description = "Services, tasks or stacks (default: the project's stack)")
    private List<String> names = new ArrayList<>();

    @Option(
            names = {"-f", "--follow"},
            description = "Keep printing new lines, also of tasks that start later")
    private boolean follow;

    @Option(
            names = {"-n", "--tail"},
            paramLabel = "LINES",
            description = "Number of matching lines from the end, for each replica (default: all)")
    private String tail = "all";

    @Option(
            names = "--since",
            paramLabel = "TIME",
            converter = LogTimeConverter.class,
            description = "Start at an age such as 3d or 10m, a local day or time, or 2026-03-01T03:00:00Z")
    private @Nullable Instant since;

    @Option(
            names = "--until",
            paramLabel = "TIME",
            converter = LogTimeConverter.class,
            description = "End at an age or time")
    private @Nullable Instant until;

    @Option(
            names = "--grep",
            paramLabel = "TEXT",
            description =
                    "Print only the lines that contain this text, which is not a pattern; repeat it for alternatives")
    private List<String> texts = new ArrayList<>();

    @Option(
            names = {"-i", "--ignore-case"},
            description = "Ignore letter case in --grep")
    private boolean ignoreCase;

    @Option(names = "--index", paramLabel = "NUMBER", description = "Print only this replica of the service")
    private @Nullable Integer index;

    @Option(
            names = {"-t", "--timestamps"},
            description = "Show timestamps")
    private boolean timestamps;

    @Option(names = "--no-log-prefix", description = "Omit the task's name before each line")
    private boolean noPrefix;

    @Option(names = "--no-color", description = "Print no colors")
    private boolean noColor;

    @Option(names = "--proxy", description = "Print the proxy's request log")
    private boolean proxy;

    /** @param raw streams that do not escape, because the output may have colors */
    public LogsCommand(CommandContext raw) {
        this.raw = raw;
    }

    @Override
    public Integer call() throws IOException {
        if (!tail.matches("all|-1|[0-9]{1,18}")) {
            throw usage("invalid --tail \"" + tail + "\": expected a number of lines, or all");
        }
        if (index != null && (index < 1 || names.size() != 1)) {
            throw usage("--index needs exactly one service, and a number from 1");
        }
        if (since != null && until != null && since.isAfter(until)) {
            throw usage("--since is later than --until");
        }
        try (ApiClient api = daemon.reusingApi()) {
            search(api);
        }
        return CommandLine.ExitCode.OK;
    }

    private void search(ApiClient api) throws IOException {
        String stack = proxy && names.isEmpty() ? null : project.stack(raw);
        ServiceResolver resolver = names.isEmpty() ? null : resolver(api, stack);
        List<String> selected = new ArrayList<>();
        for (String name : names) {
            selected.add(select(resolver, index == null ? name : name + "." + index));
        }
        if (proxy) {
            selected.add("proxy:requests");
        } else if (names.isEmpty()) {
            if (stack == null) {
                throw new IOException("this directory has no Compose file; name a service or a stack");
            }
            selected.add("stack:" + stack);
        }
        try {
            print(api, request(selected, stack), stack);
        } catch (ApiStatusException e) {
            throw e.status() == 404 && resolver != null ? withAdvice(e, resolver) : e;
        }
    }

    private ParameterException usage(String message) {
        return new ParameterException(spec.commandLine(), message);
    }

    /** Returns null without a quorum; the search needs none, and understands most names itself. */
    private static @Nullable ServiceResolver resolver(ApiClient api, @Nullable String stack) throws IOException {
        try {
            return new ServiceResolver(api, stack);
        } catch (ApiStatusException e) {
            if (e.status() < 500) {
                throw e;
            }
            return null;
        }
    }

    /** Returns the search's name for an argument. One that is unknown here may be a stack, or may have been removed. */
    private static String select(@Nullable ServiceResolver resolver, String name) throws IOException {
        // Outside its project, "gitea" is the stack rather than the service gitea_gitea.
        if (resolver == null
                || (resolver.stack() == null
                        && resolver.services().stream()
                                .anyMatch(each -> each.stack().equals(name)))) {
            return name;
        }
        ServiceTarget target = resolver.find(name);
        if (target == null) {
            return name;
        }
        JsonView task = target.task();
        if (task == null) {
            return "service:" + target.name();
        }
        return name.contains(".") ? target.name() + name.substring(name.indexOf('.')) : task.text("ID");
    }

    private IOException withAdvice(ApiStatusException notFound, ServiceResolver resolver) {
        return names.stream()
                .filter(name -> String.valueOf(notFound.getMessage()).endsWith(": " + name))
                .findFirst()
                .map(resolver::notFound)
                .orElse(notFound);
    }

    private ApiRequest request(List<String> selected, @Nullable String stack) {
        return ApiRequest.of(LogRoutes.SEARCH
                .at(String.join(",", selected))
                .withQuery(new LogSearchQuery(
                        follow,
                        ignoreCase,
                        tail.equals("-1") ? "all" : tail,
                        Objects.toString(stack, ""),
                        Objects.toString(since, ""),
                        Objects.toString(until, ""),
                        texts)));
    }

    private void print(ApiClient api, ApiRequest request, @Nullable String stack) throws IOException {
        boolean color =
                !noColor && raw.environment().getOrDefault("NO_COLOR", "").isEmpty() && CommandContext.hasTerminal();
        LogPrinter printer = new LogPrinter(raw.out(), stack, !noPrefix, timestamps, color);
        boolean complete = false;
        try (EngineConnection connection = api.takeConnection()) {
            BufferedReader body = new BufferedReader(
                    new InputStreamReader(api.stream(connection, request).bodyStream(), StandardCharsets.UTF_8));
            for (String line = readLine(body); line != null; line = readLine(body)) {
                LogSearchEntry entry =
                        LogRoutes.SEARCH.response().read(JsonView.read(line.getBytes(StandardCharsets.UTF_8)));
                if (!entry.warning().isEmpty()) {
                    printer.endLine();
                    raw.err().println("Warning: " + ControlCharacters.escape(entry.warning()));
                } else if (entry.text() == null) {
                    printer.align(Objects.requireNonNullElse(entry.sources(), List.of()));
                    complete |= entry.caughtUp();
                } else if (format.isJson()) {
                    raw.out().println(ControlCharacters.escape(line));
                } else {
                    printer.print(entry);
                }
                // This flushes, and notices a reader that has quit, such as head.
                if (raw.out().checkError()) {
                    return;
                }
            }
        } finally {
            printer.endLine();
        }
        if (!complete || (follow && until == null)) {
            throw new IOException(DISCONNECTED);
        }
    }

    private static @Nullable String readLine(BufferedReader body) throws IOException {
        try {
            return body.readLine();
        } catch (IOException e) {
            throw new IOException(DISCONNECTED, e);
        }
    }
}
