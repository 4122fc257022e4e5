package io.skep.cli.volume;

import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.json.JsonView;
import io.skep.common.text.ShellWords;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.JsonText;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** Waits until the tasks run again that a move or a restore of volumes has stopped. */
public final class VolumeTasks {
    static final String HELP =
            "It then waits up to a minute until the tasks run again, and warns of those that do not.";

    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    /** The scheduler's reason may be from before the change. If it lasts, the task is unlikely to start soon. */
    private static final Duration UNSCHEDULABLE_TIMEOUT = Duration.ofSeconds(5);

    private final ApiClient api;
    private final InstantSource clock;

    VolumeTasks(ApiClient api, InstantSource clock) {
        this.api = api;
        this.clock = clock;
    }

    public static void awaitOrWarn(CommandContext terminal, DaemonClient daemon, List<String> volumes)
            throws InterruptedException {
        awaitOrWarn(terminal, daemon, volumes, List.of());
    }

    /** Also waits for services that mount none of the volumes. */
    public static void awaitOrWarn(
            CommandContext terminal, DaemonClient daemon, List<String> volumes, List<String> services)
            throws InterruptedException {
        terminal.out().flush();
        new VolumeTasks(daemon.api(), InstantSource.system())
                .await(volumes, services)
                .forEach(warning -> terminal.err().println("WARNING: " + JsonFields.printable(warning)));
    }

    /** Returns a warning for each service that is still pending. It does not fail, because the data is in place. */
    List<String> await(List<String> volumes, List<String> others) throws InterruptedException {
        try {
            Set<String> services = new TreeSet<>(others);
            for (String volume : volumes) {
                VolumeDetails details = api.find(VolumeRoutes.INSPECT.at(volume));
                if (details != null) {
                    services.addAll(details.services());
                }
            }
            Instant start = clock.instant();
            return PollLoop.every(POLL_INTERVAL).until(_ -> {
                Map<String, JsonView> waiting = waitingTasks(services);
                Duration limit = waiting.values().stream().allMatch(VolumeTasks::isUnschedulable)
                        ? UNSCHEDULABLE_TIMEOUT
                        : TIMEOUT;
                return waiting.isEmpty() || clock.instant().isAfter(start.plus(limit))
                        ? Optional.of(waiting.entrySet().stream()
                                .map(each -> warning(each.getKey(), each.getValue()))
                                .toList())
                        : Optional.empty();
            });
        } catch (IOException e) {
            return List.of("the data is in place, but waiting for its tasks failed: " + e.getMessage());
        }
    }

    /** Returns a task of each service that should run and does not. The leader creates it when it stops the old one. */
    private Map<String, JsonView> waitingTasks(Set<String> services) throws IOException {
        Map<String, JsonView> waiting = new TreeMap<>();
        for (String service : services) {
            String filters =
                    JsonText.compact(Map.of("service", List.of(service), "desired-state", List.of("ready", "running")));
            api.find("/tasks?filters=" + ApiRequest.encode(filters)).list().stream()
                    .filter(task -> !task.text("Status", "State").matches("running|complete"))
                    .min(Comparator.comparing(VolumeTasks::isUnschedulable))
                    .ifPresent(task -> waiting.put(service, task));
        }
        return waiting;
    }

    private static boolean isUnschedulable(JsonView task) {
        return task.text("Status", "State").equals("pending")
                && !task.text("Status", "Err").isEmpty();
    }

    private static String warning(String service, JsonView task) {
        String error = task.text("Status", "Err");
        return "a task of service " + service + " is not running yet, but " + task.text("Status", "State")
                + (error.isEmpty() ? "" : " (" + error + ")") + "; see: skep why " + ShellWords.quote(service);
    }
}
