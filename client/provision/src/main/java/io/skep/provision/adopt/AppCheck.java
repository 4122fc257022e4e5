package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.DockerSnapshot;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.ssh.RootShell;
import java.io.IOException;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;

/**
 * Waits until the apps of a host run, are healthy and respond as they did under Docker. An instance serves one wait.
 */
final class AppCheck {
    /** A container that fails at its start runs for a moment too. */
    private static final Duration STEADY_PERIOD = Duration.ofSeconds(5);

    private static final Duration CRASH_LOOP_PERIOD = Duration.ofMinutes(1);
    private static final Duration DEFAULT_HEALTH_INTERVAL = Duration.ofSeconds(30);
    private static final Duration SCRIPT_TIMEOUT = Duration.ofMinutes(10);

    private final RootShell host;
    private final ApiClient engine;
    private final BiFunction<JsonView, List<JsonView>, JsonView> successors;
    private final List<JsonView> containers;
    private final List<AppProbe> pending;
    private final Map<String, Long> firstSeenNanos = new HashMap<>();
    private final Set<String> refreshed = new HashSet<>();

    /** Creates a check. {@code successors} finds the replacement of a container among those that run. */
    AppCheck(
            ComposeHost host,
            ComposeJournal before,
            ApiClient engine,
            BiFunction<JsonView, List<JsonView>, JsonView> successors) {
        this(host.shell(), before.docker(), before.ports(), engine, successors);
    }

    /** Creates a check of these containers, and of the ports that responded with them. */
    AppCheck(
            RootShell host,
            DockerSnapshot before,
            List<AppProbe> ports,
            ApiClient engine,
            BiFunction<JsonView, List<JsonView>, JsonView> successors) {
        this.host = host;
        this.engine = engine;
        this.successors = successors;
        this.containers = steadyContainers(before);
        this.pending = new ArrayList<>(ports);
    }

    /** Returns the requests for the apps that Docker runs. */
    static List<AppProbe> probes(ComposeHost host, DockerSnapshot docker, String address) throws IOException {
        return probes(host.shell(), docker, address);
    }

    private static List<AppProbe> probes(RootShell host, DockerSnapshot docker, String address) throws IOException {
        return AppPorts.of(docker, address, shell(host).run(AdoptionScripts.load("listeners"), Map.of()));
    }

    /** Returns the ports that respond now. */
    static List<AppProbe> respondingPorts(ComposeHost host, DockerSnapshot docker, String address) throws IOException {
        return respondingPorts(host.shell(), docker, address);
    }

    static List<AppProbe> respondingPorts(RootShell host, DockerSnapshot docker, String address) throws IOException {
        return AppProbe.send(probes(host, docker, address), shell(host)).stream()
                .filter(AppProbe::responds)
                .toList();
    }

    private static AppProbe.HostShell shell(RootShell host) {
        return (script, variables) -> host.run(script, variables, SCRIPT_TIMEOUT);
    }

    /** Returns the containers that are expected to run after a restart. */
    static List<JsonView> steadyContainers(DockerSnapshot docker) {
        return docker.containers().stream()
                .filter(container -> container.text("State", "Status").equals("running")
                        && !DockerSnapshot.isOneOff(container)
                        && !keepsCrashing(container, docker))
                .toList();
    }

    private static boolean keepsCrashing(JsonView container, DockerSnapshot docker) {
        return container.number("RestartCount") > 0
                && OffsetDateTime.parse(container.text("State", "StartedAt"))
                        .plus(CRASH_LOOP_PERIOD)
                        .isAfter(OffsetDateTime.parse(docker.info().text("SystemTime")));
    }

    /** Fails with a line for each difference that outlasts the timeout and the slowest first health check. */
    void await(Duration timeout) throws IOException {
        Duration health = containers.stream()
                .filter(AppCheck::isHealthy)
                .map(container -> container.at("Config", "Healthcheck"))
                .map(check -> (check.number("Interval") == 0
                                ? DEFAULT_HEALTH_INTERVAL
                                : Duration.ofNanos(check.number("Interval")))
                        .plusNanos(check.number("StartPeriod")))
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO);
        HostTasks.await(timeout.plus(health).plus(STEADY_PERIOD), Duration.ofSeconds(1), () -> {
            List<String> differences = new ArrayList<>();
            compareContainers(differences);
            boolean settled = differences.isEmpty();
            comparePorts(differences);
            if (settled && pending.stream().anyMatch(AppProbe::isRouted)) {
                refreshProxies();
            }
            return differences.isEmpty()
                    ? ""
                    : "some apps do not respond as before:\n  " + String.join("\n  ", differences);
        });
    }

    private void compareContainers(List<String> differences) throws IOException {
        List<JsonView> running = engine.list("/containers/json");
        List<JsonView> all = engine.list("/containers/json?all=1");
        for (JsonView before : containers) {
            String name = DockerSnapshot.name(before);
            String id = successors.apply(before, running).text("Id");
            JsonView now = id.isEmpty() ? JsonView.EMPTY : engine.find("/containers/" + id + "/json");
            if (!now.text("State", "Status").equals("running")) {
                differences.add(name + " is not running" + lastFailure(before, all));
                continue;
            }
            long since = firstSeenNanos.computeIfAbsent(id + now.text("State", "StartedAt"), _ -> System.nanoTime());
            if (System.nanoTime() - since < STEADY_PERIOD.toNanos()) {
                differences.add(name + " has just started, and may keep restarting");
            } else if (isHealthy(before) && !isHealthy(now)) {
                differences.add(name + " is not healthy");
            }
        }
    }

    /** The undo removes the containers that could tell why. */
    private String lastFailure(JsonView before, List<JsonView> all) throws IOException {
        for (JsonView each : all) {
            if (successors.apply(before, List.of(each)).has("Id")) {
                JsonView state =
                        engine.find("/containers/" + each.text("Id") + "/json").at("State");
                if (!state.text("Error").isEmpty()) {
                    return ": " + state.text("Error");
                } else if (state.number("ExitCode") != 0) {
                    return ": it exited with code " + state.number("ExitCode");
                }
            }
        }
        return "";
    }

    private void comparePorts(List<String> differences) throws IOException {
        List<AppProbe> expected = List.copyOf(pending);
        List<AppProbe> actual = AppProbe.send(expected, shell(host));
        for (int i = 0; i < expected.size(); i++) {
            AppProbe before = expected.get(i);
            if (actual.get(i).isAsGoodAs(before)) {
                pending.remove(before);
            } else {
                differences.add(before.container() + ": " + before.describe() + " was " + before.describeResponse()
                        + ", and is now " + actual.get(i).describeResponse());
            }
        }
    }

    /** Once for each container that reads the socket. */
    private void refreshProxies() throws IOException {
        for (JsonView before : containers) {
            String name = DockerSnapshot.name(before);
            if (before.list("Mounts").stream()
                            .anyMatch(mount -> mount.text("Source").endsWith("/docker.sock"))
                    && refreshed.add(name)) {
                ProxyRefresh.run(
                        engine,
                        successors
                                .apply(before, engine.list("/containers/json"))
                                .text("ImageID"));
            }
        }
    }

    private static boolean isHealthy(JsonView container) {
        return container.text("State", "Health", "Status").equals("healthy");
    }
}
