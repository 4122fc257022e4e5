package io.skep.compose.deploy;

import io.skep.apitypes.stack.DeploymentProgress.ServiceState;
import io.skep.common.json.JsonView;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BinaryOperator;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Prints the logs of the tasks that a deployment waits for. A task that starts promptly prints nothing. */
final class AwaitedLogs {
    private static final Duration INTERVAL = Duration.ofSeconds(3);
    private static final int SERVICES_MAX = 5;
    private static final Pattern TIMESTAMP = Pattern.compile("^(\\d{4}-\\d\\d-\\d\\dT[\\d:]{8}\\.\\d{9}Z) ");
    private static final Pattern COLOR = Pattern.compile("\\e\\[[\\d;]*m");

    /** Reports the services that are not healthy. */
    @FunctionalInterface
    interface Source {
        List<ServiceState> unhealthy() throws IOException;
    }

    private final StackApi api;
    private final TaskLogReader reader;
    private final StackDeployer.Waiting waiting;

    /** By task ID, the time of the last line that was printed. */
    private final Map<String, Instant> printedUntil = new HashMap<>();

    private Instant due;

    AwaitedLogs(StackApi api, StackDeployer.Waiting waiting) {
        this.api = api;
        this.reader = new TaskLogReader(api);
        this.waiting = waiting;
        this.due = waiting.clock().instant().plus(INTERVAL);
    }

    /** Prints the new lines, unless it has just done so. */
    void print(Source source) {
        if (waiting.clock().instant().isBefore(due)) {
            return;
        }
        try {
            for (ServiceState service : source.unhealthy().stream()
                    .filter(each -> !each.blocked())
                    .sorted(Comparator.comparing(each -> each.failedTask().isEmpty()))
                    .limit(SERVICES_MAX)
                    .toList()) {
                for (JsonView task : tasks(service)) {
                    if (printedUntil.putIfAbsent(task.text("ID"), Instant.EPOCH) != null
                            || DeployedService.hasEnded(task)) {
                        print(service.name(), task);
                    }
                }
            }
        } catch (IOException | DateTimeParseException _) {
            // The verdict does not depend on the log, and a failure reports why that cannot be read.
        }
        due = waiting.clock().instant().plus(INTERVAL);
    }

    /** Returns the task that the manager blames, and one that is at work. */
    private List<JsonView> tasks(ServiceState service) throws IOException {
        List<JsonView> all = api.list("/tasks" + ApiRequest.filters(Map.of("service", List.of(service.name()))));
        Predicate<JsonView> blamed = task -> task.text("ID").equals(service.failedTask());
        Stream<JsonView> working = all.stream()
                .filter(task -> DeployedService.state(task)
                        .equals(task.text("DesiredState").equals("complete") ? "running" : "starting"))
                .limit(1);
        return Stream.concat(all.stream().filter(blamed), working.filter(blamed.negate()))
                .filter(TaskLogReader::hasStarted)
                .toList();
    }

    private void print(String service, JsonView task) throws IOException {
        Instant since = printedUntil.getOrDefault(task.text("ID"), Instant.EPOCH);
        List<String> fresh = new ArrayList<>();
        Instant time = since;
        for (String line : reader.tail(task, "&timestamps=1&since=" + since.getEpochSecond(), INTERVAL)) {
            // The text after a carriage return has no timestamp.
            Matcher stamp = TIMESTAMP.matcher(line);
            if (stamp.find()) {
                time = Instant.parse(stamp.group(1));
            }
            if (time.isAfter(since)) {
                fresh.add(stamp.replaceFirst(""));
                printedUntil.merge(task.text("ID"), time, BinaryOperator.maxBy(Comparator.naturalOrder()));
            }
        }
        TaskLogReader.excerpt(fresh)
                .forEach(line -> waiting.status()
                        .accept(service + " | "
                                + COLOR.matcher(line).replaceAll("").replace('\t', ' ')));
    }
}
