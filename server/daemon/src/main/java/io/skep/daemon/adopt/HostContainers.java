package io.skep.daemon.adopt;

import static io.skep.apitypes.finding.AdoptionFindings.warning;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.ContainerRequests;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Stops an engine's containers other than tasks, and restores them as they were in a snapshot. */
final class HostContainers {
    private static final String HOLDER = "skep-volume-holder-";
    private static final long SHORT_GRACE_SECONDS = 15;
    private static final Duration HEALTH_TIMEOUT = Duration.ofMinutes(2);
    private static final Duration POLL_PERIOD = Duration.ofMillis(200);

    private final Path socket;
    private final DockerSnapshot snapshot;
    private final List<JsonView> containers;

    HostContainers(Path socket, DockerSnapshot snapshot) {
        this(socket, snapshot, snapshot.containers());
    }

    HostContainers(Path socket, DockerSnapshot snapshot, List<JsonView> selected) {
        this.socket = socket;
        this.snapshot = snapshot;
        this.containers =
                selected.stream().filter(container -> !isTask(container)).toList();
    }

    static boolean isTask(JsonView container) {
        return !DockerSnapshot.label(container, "com.docker.swarm.task.id").isEmpty();
    }

    static boolean isHolder(JsonView container) {
        return DockerSnapshot.name(container).startsWith(HOLDER);
    }

    /** A client runs one request at a time. */
    private ApiClient api() {
        return LocalApi.client(socket);
    }

    /** Stops each container within its own grace period, before those that it needs. */
    void stop() throws IOException, InterruptedException {
        for (JsonView container : containers) {
            if (container.flag("HostConfig", "AutoRemove")) {
                holdVolumes(container);
            }
        }
        ContainerOrder order = new ContainerOrder(
                containers, (needed, dependent) -> ContainerOrder.needs(dependent, needed), this::stopOne);
        // The other apps keep running while one takes long to stop.
        order.run(container -> container.number("Config", "StopTimeout") > SHORT_GRACE_SECONDS
                || container.number("Config", "StopTimeout") < 0);
        order.run(_ -> true);
        // A container such as Watchtower may have started one meanwhile, which live-restore would leave running.
        for (JsonView running : api().list("/containers/json")) {
            if (!running.has("Labels", "com.docker.swarm.task.id")) {
                stopOne(running);
            }
        }
    }

    private void stopOne(JsonView container) throws IOException {
        JsonView now = inspect(container.text("Id"));
        if (now.flag("State", "Paused")) {
            send(container.text("Id"), "unpause");
        }
        if (DockerSnapshot.isRunning(now)) {
            send(container.text("Id"), "stop");
        }
    }

    /** An engine deletes the anonymous volumes of a {@code --rm} container with it, unless another one has them. */
    private void holdVolumes(JsonView container) throws IOException {
        String holder = HOLDER + container.text("Id");
        List<String> binds = volumes(container).stream()
                .map(mount -> bind(mount) + ":nocopy")
                .toList();
        if (!binds.isEmpty()
                && !inspect(holder).has("Id")
                && inspect(container.text("Id")).has("Id")) {
            api().post(
                            "/containers/create?name=" + holder,
                            Map.of(
                                    "Image", image(container),
                                    "Entrypoint", List.of("/never-started"),
                                    "HostConfig", Map.of("Binds", binds, "NetworkMode", "none")));
        }
    }

    /** Removes what has held the volumes of a {@code --rm} container. The volumes stay. */
    static void releaseVolumes(ApiClient api, String containerId) throws IOException {
        api.deleteIfExists("/containers/" + HOLDER + containerId);
    }

    /** Starts the containers that ran. As at boot, one with a restart policy does not wait for a health check. */
    void start(Consumer<Finding> report) throws IOException, InterruptedException {
        restore(
                dependent ->
                        dependent.text("HostConfig", "RestartPolicy", "Name").matches("|no"),
                report);
    }

    /** Starts the containers that ran, and stops those that only the engine's restart has started. */
    void restore(Consumer<Finding> report) throws IOException, InterruptedException {
        restore(_ -> true, report);
    }

    private void restore(Predicate<JsonView> awaitsHealth, Consumer<Finding> report)
            throws IOException, InterruptedException {
        new ContainerOrder(containers, ContainerOrder::needs, container -> {
                    try {
                        restoreOne(container, awaitsHealth);
                    } catch (ApiStatusException e) {
                        report.accept(warning(
                                FindingCode.ADOPTION_CONTAINER_DIFFERS,
                                "failed to restore container " + DockerSnapshot.name(container) + ": "
                                        + e.getMessage()));
                    }
                })
                .run(_ -> true);
    }

    private void restoreOne(JsonView container, Predicate<JsonView> awaitsHealth)
            throws IOException, InterruptedException {
        if (!DockerSnapshot.isRunning(container)) {
            stopOne(container);
            return;
        }
        String name = DockerSnapshot.name(container);
        if (container.flag("HostConfig", "AutoRemove")) {
            // A command of "docker compose run", such as a migration, must not run twice.
            if (!inspect(name).has("Id") && !DockerSnapshot.isOneOff(container)) {
                new ContainerRequests(snapshot, container).create(api(), image(container));
            }
            releaseVolumes(api(), container.text("Id"));
        }
        if (DockerSnapshot.isOneOff(container) || inspect(name).flag("State", "Paused")) {
            return;
        }
        send(name, "start");
        if (container.flag("State", "Paused")) {
            send(name, "pause");
        } else if (containers.stream()
                .anyMatch(dependent ->
                        awaitsHealth.test(dependent) && ContainerOrder.needsHealthy(dependent, container))) {
            long end = System.nanoTime() + HEALTH_TIMEOUT.toNanos();
            while (inspect(name).text("State", "Health", "Status").equals("starting") && System.nanoTime() - end < 0) {
                Thread.sleep(POLL_PERIOD);
            }
        }
    }

    /** Returns the name of a container's image, or its ID if that exists and the name has moved on. */
    private String image(JsonView container) throws IOException {
        String id = container.text("Image");
        String name = container.text("Config", "Image");
        return api().find("/images/" + name + "/json").text("Id").equals(id)
                        || !api().find("/images/" + id + "/json").has("Id")
                ? name
                : id;
    }

    private static List<JsonView> volumes(JsonView container) {
        return container.list("Mounts").stream()
                .filter(mount -> mount.text("Type").equals("volume"))
                .toList();
    }

    private static String bind(JsonView mount) {
        return mount.text("Name") + ":" + mount.text("Destination");
    }

    private JsonView inspect(String container) throws IOException {
        return api().find("/containers/" + container + "/json");
    }

    private void send(String container, String action) throws IOException {
        try {
            api().send(ApiRequest.of("POST", "/containers/" + container + "/" + action));
        } catch (ApiStatusException e) {
            if (e.status() != 304 && !(e.status() == 404 && action.equals("stop"))) {
                throw e;
            }
        }
    }
}
