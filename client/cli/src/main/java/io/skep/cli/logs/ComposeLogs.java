package io.skep.cli.logs;

import io.skep.apitypes.log.LogSearchEntry;
import io.skep.apitypes.log.LogSearchQuery;
import io.skep.cli.command.CommandContext;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.container.ComposeNames;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.SpecEdits;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.EngineConnection;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Prints the logs of services as Compose does: after names such as {@code web-1}, and only those of the present
 * containers. The tasks that have had the same spec count as one container that was restarted.
 */
public final class ComposeLogs {
    private static final PollLoop POLL = PollLoop.every(Duration.ofMillis(250));

    private final ApiClient api;
    private final CommandContext raw;
    private final ServiceResolver resolver;
    private final List<ServiceTarget> services;
    private final LogsOptions options;
    private final LogPrinter printer;

    /** Whether a task's lines are printed, by its ID. */
    private final Map<String, Boolean> present = new HashMap<>();

    /** When each service got its present containers. This decides for unknown tasks, which are removed or new. */
    private final Map<String, Instant> created = new HashMap<>();

    /** The last printed line, by task and stream. */
    private final Map<String, Position> printed = new HashMap<>();

    /** @param count of the lines up to here that have this time */
    private record Position(Instant time, int count) {
        static Position advance(Map<String, Position> streams, LogSearchEntry line) {
            return streams.merge(
                    line.taskId() + line.stream(),
                    new Position(Instant.parse(line.time()), 1),
                    (last, next) -> last.time.equals(next.time) ? new Position(last.time, last.count + 1) : next);
        }

        boolean isAfter(@Nullable Position other) {
            return other == null || time.isAfter(other.time) || (time.equals(other.time) && count > other.count);
        }
    }

    /** @param raw streams that do not escape, because the output may have colors */
    public ComposeLogs(
            ApiClient api,
            CommandContext raw,
            ServiceResolver resolver,
            List<ServiceTarget> services,
            LogsOptions options,
            boolean color)
            throws IOException {
        this.api = api;
        this.raw = raw;
        this.resolver = resolver;
        this.services = services;
        this.options = options;
        this.printer = new LogPrinter(
                raw.out(),
                source -> prefix(services, source) + " ",
                !options.noPrefix,
                options.timestamps,
                color && !options.noColor);
        for (ServiceTarget service : services) {
            findPresentTasks(service);
        }
    }

    private void findPresentTasks(ServiceTarget service) throws IOException {
        created.put(service.name(), Instant.parse(service.service().text("UpdatedAt")));
        List<JsonView> tasks = resolver.tasks(service);
        boolean same = true;
        for (JsonView task : tasks) {
            same &= settings(task).equals(settings(tasks.getFirst()));
            present.put(task.text("ID"), same || task.text("DesiredState").equals("running"));
            if (same) {
                created.put(service.name(), Instant.parse(task.text("CreatedAt")));
            }
        }
    }

    /** A stop with a timeout changes the grace period of the tasks that it ends. */
    private static Map<String, Object> settings(JsonView task) {
        return SpecEdits.with(task.fields("Spec", "ContainerSpec"), 0, "StopGracePeriod");
    }

    private static String prefix(List<ServiceTarget> services, String source) {
        for (ServiceTarget service : services) {
            if (source.startsWith(service.name() + ".")) {
                String slot = source.substring(service.name().length() + 1);
                return ComposeNames.logPrefix(
                        service.service().at("Spec"), slot.matches("[0-9]{1,9}") ? Long.parseLong(slot) : 0);
            }
        }
        return source;
    }

    /** Prints the lines. With {@code --follow}, this goes on until no container runs or is about to. */
    public void print() throws IOException, InterruptedException {
        if (options.follow) {
            followUntil(this::haveEnded);
        } else if (!services.isEmpty()) {
            try (LogSearchReader reader = new LogSearchReader(api, raw, printer)) {
                reader.read(names(), query(), (entry, _) -> printLine(entry));
            }
        }
    }

    /** Follows the logs until a condition holds, which this thread polls, and prints all that was written by then. */
    public void followUntil(EngineConnection.Exchange<Boolean> ended) throws IOException, InterruptedException {
        if (services.isEmpty()) {
            return;
        }
        CompletableFuture<Optional<IOException>> result = new CompletableFuture<>();
        boolean cut;
        try (LogSearchReader reader = new LogSearchReader(api, raw, printer)) {
            Thread.ofPlatform().name("logs").daemon().start(() -> {
                try {
                    reader.read(names(), query(), (entry, _) -> printLine(entry));
                    result.complete(Optional.empty());
                } catch (IOException | RuntimeException e) {
                    result.complete(Optional.of(new IOException(e.getMessage(), e)));
                }
            });
            PollLoop.OutageLimit outage = raw.outageLimit("the containers");
            cut = POLL.until(_ ->
                    result.isDone() ? Optional.of(false) : outage.attempt(ended).filter(done -> done));
        }
        Optional<IOException> failure = result.join();
        if (cut) {
            printRest();
        } else if (failure.isPresent()) {
            throw failure.get();
        }
    }

    /** A stream that follows has no mark for the last line, so a second search finds those that were in flight. */
    private void printRest() throws IOException {
        Map<String, Position> read = new HashMap<>();
        LogSearchQuery first = query();
        LogSearchQuery rest =
                new LogSearchQuery(false, false, first.tail(), "", first.since(), first.until(), List.of(), "");
        try (LogSearchReader reader = new LogSearchReader(api, raw, printer)) {
            reader.read(names(), rest, (entry, _) -> {
                if (Position.advance(read, entry).isAfter(printed.get(entry.taskId() + entry.stream()))) {
                    printLine(entry);
                }
            });
        }
    }

    private void printLine(LogSearchEntry entry) {
        Instant time = Instant.parse(entry.time());
        if (present.getOrDefault(entry.taskId(), time.isAfter(created.getOrDefault(entry.service(), Instant.MIN)))) {
            printer.print(entry);
            Position.advance(printed, entry);
        }
    }

    private boolean haveEnded() throws IOException {
        return api
                .list("/tasks"
                        + ApiRequest.filters(Map.of(
                                "service",
                                services.stream().map(ServiceTarget::id).toList())))
                .stream()
                .allMatch(task -> task.text("Status", "State").matches("complete|shutdown|failed|rejected|orphaned"));
    }

    private LogSearchQuery query() {
        return options.query(null, List.of(), false, "");
    }

    private List<String> names() {
        return services.stream()
                .map(each -> options.index == null ? "service:" + each.name() : each.name() + "." + options.index)
                .toList();
    }
}
