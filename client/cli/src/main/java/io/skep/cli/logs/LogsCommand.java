package io.skep.cli.logs;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.LogStream;
import io.skep.cli.service.ProjectOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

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
    private final CommandContext raw;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Parameters(paramLabel = "SERVICE", description = "Services, tasks or stacks (default: the project's stack)")
    private List<String> names = new ArrayList<>();

    @Mixin
    private LogSearchOptions options = new LogSearchOptions();

    @Option(names = "--proxy", description = "Print the proxy's request log")
    private boolean proxy;

    /** @param raw streams that do not escape, because the output may have colors */
    public LogsCommand(CommandContext raw) {
        this.raw = raw;
    }

    @Override
    public Integer call() throws IOException {
        options.lines.check(names);
        try (ApiClient api = daemon.reusingApi()) {
            search(api);
        }
        return CommandLine.ExitCode.OK;
    }

    private void search(ApiClient api) throws IOException {
        String stack = proxy && names.isEmpty() ? null : project.stack(raw, daemon::connect);
        ServiceResolver resolver = names.isEmpty() ? null : resolver(api, stack);
        List<String> selected = new ArrayList<>();
        for (String name : names) {
            selected.add(select(resolver, options.lines.index == null ? name : name + "." + options.lines.index));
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
            options.print(raw, api, selected, stack, "");
        } catch (ApiStatusException e) {
            if (e.status() != 404 || resolver == null) {
                throw e;
            }
            String container = names.size() == 1 ? resolver.oneOffContainer(names.getFirst()) : null;
            if (container == null) {
                throw withAdvice(e, resolver);
            }
            printContainer(container);
        }
    }

    private void printContainer(String path) throws IOException {
        if (!options.texts.isEmpty() || options.format.isJson() || proxy) {
            throw new IOException("--grep, --format and --proxy do not apply to a container of skep compose run");
        }
        CommandContext terminal = raw.escaping();
        LogStream.print(daemon, path + "/logs" + options.lines.containerQuery(), terminal.out(), terminal.err());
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
}
