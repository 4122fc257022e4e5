package io.skep.provision.leave;

import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.DockerSnapshot;
import io.skep.provision.apply.HostTasks;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Creates the containers of a project with Docker Compose, verifies them, and starts them. Each step can be repeated.
 */
final class ProjectLauncher {
    private static final Duration HEALTH_TIMEOUT = Duration.ofMinutes(5);
    private static final String SEED_FILE = ".anonymous-volumes.yaml";

    private final ComposeProgram compose;
    private final ApiClient engine;
    private final ReturnedProject project;
    private final ComposeHome home;

    ProjectLauncher(ComposeProgram compose, ApiClient engine, ReturnedProject project) {
        this.compose = compose;
        this.engine = engine;
        this.project = project;
        this.home = project.home();
    }

    /**
     * Creates the containers from the owner's files. Returns why they cannot be used, or an empty string.
     *
     * @param clusterNetworks the names of the cluster's networks that the engine can join
     */
    String createFromOwnFiles(Set<String> clusterNetworks) throws IOException {
        for (JsonView network : project.document().members("networks").values()) {
            if (!network.flag("external") && clusterNetworks.contains(network.text("name"))) {
                return "its network " + network.text("name") + " stays in the cluster";
            }
        }
        removeUnstarted();
        String error = seedAnonymousVolumes();
        return error.isEmpty() ? create() : error;
    }

    /** Compose passes an anonymous volume from each container to its successor, so the first one mounts it by name. */
    private String seedAnonymousVolumes() throws IOException {
        Map<String, Object> services = new TreeMap<>();
        Map<String, Object> volumes = new TreeMap<>();
        for (ReturnedProject.Service service : project.services()) {
            List<String> mounts = new ArrayList<>();
            for (String target : service.anonymous()) {
                String name = Objects.requireNonNull(service.data().get(target));
                String key = "skep-anonymous-" + volumes.size();
                volumes.put(key, Map.of("external", true, "name", name));
                mounts.add(key + ":" + target);
                services.put(service.key(), Map.of("volumes", mounts));
                createVolume(name);
            }
        }
        if (services.isEmpty()) {
            return "";
        }
        stage(SEED_FILE, new JsonView(Map.of("services", services, "volumes", volumes)));
        List<String> files = new ArrayList<>(project.fileOptions());
        files.addAll(List.of("-f", home.staging() + "/" + SEED_FILE));
        return compose.up(home, files, List.of("--no-start"), List.copyOf(services.keySet()));
    }

    /**
     * Puts the staged files in place, and creates the containers. Returns Compose's error, or an empty string.
     *
     * @param sharedNetworks the names of the networks that exist for others too
     */
    String createFromWrittenFile(Set<String> sharedNetworks) throws IOException {
        removeUnstarted();
        for (String entry : project.entries()) {
            compose.host().call("place", home, Map.of("NAME", entry));
        }
        Map<String, String> file = Map.of("NAME", project.file());
        if (!compose.host().list(home.directory()).contains(project.file())) {
            stage(project.file(), withPresentNetworks(sharedNetworks));
            compose.host().call("place", home, file);
        }
        if (!project.file().equals(ComposeHome.DEFAULT_FILE) && !home.shared()) {
            compose.host().call("redirect", home, file);
        }
        for (JsonView volume : project.document().members("volumes").values()) {
            if (volume.flag("external")) {
                createVolume(volume.text("name"));
            }
        }
        return create();
    }

    /** A volume that has never had data does not exist yet. */
    private void createVolume(String name) throws IOException {
        if (!engine.find("/volumes/" + ApiRequest.encode(name)).has()) {
            engine.post("/volumes/create", Map.of("Name", name));
        }
    }

    private void stage(String name, JsonView document) throws IOException {
        compose.host().call("stage_text", home, Map.of("NAME", name, "TEXT", compose.yaml(document)));
    }

    /** Compose rejects a network that another file has created. So that is removed, or external if others use it. */
    private JsonView withPresentNetworks(Set<String> shared) throws IOException {
        Map<String, @Nullable Object> document = project.document().fields();
        Map<String, @Nullable Object> networks = project.document().fields("networks");
        Set<String> used = new HashSet<>(shared);
        engine.list("/containers/json?all=1")
                .forEach(container -> used.addAll(
                        container.fields("NetworkSettings", "Networks").keySet()));
        for (Map.Entry<String, JsonView> network :
                project.document().members("networks").entrySet()) {
            String name = network.getValue().text("name");
            if (used.contains(name)) {
                networks.put(network.getKey(), Map.of("name", name, "external", true));
                document.put("networks", networks);
            } else if (!network.getValue().flag("external")) {
                engine.deleteIfExists("/networks/" + ApiRequest.encode(name));
            }
        }
        return new JsonView(document);
    }

    private List<JsonView> containers() throws IOException {
        return engine.list("/containers/json"
                + ApiRequest.filters(Map.of(
                        "label",
                        List.of(
                                DockerSnapshot.PROJECT_LABEL + "=" + home.project(),
                                "com.docker.compose.container-number")))
                + "&all=1");
    }

    /** Removes what an interrupted or rejected attempt has created, without its volumes. */
    private void removeUnstarted() throws IOException {
        for (JsonView container : containers()) {
            if (container.text("State").equals("created")) {
                engine.deleteIfExists("/containers/" + container.text("Id"));
            }
        }
    }

    private List<String> keys(Predicate<ReturnedProject.Service> wanted) {
        return project.services().stream()
                .filter(wanted)
                .map(ReturnedProject.Service::key)
                .toList();
    }

    private String create() throws IOException {
        String error =
                compose.up(home, project.fileOptions(), List.of("--no-start"), keys(service -> !service.scheduled()));
        for (JsonView listed : containers()) {
            for (ReturnedProject.Service service : project.services()) {
                if (error.isEmpty()
                        && project.usesOwnFiles()
                        && listed.text("Labels", DockerSnapshot.SERVICE_LABEL).equals(service.key())) {
                    error = mismatch(service, engine.get("/containers/" + listed.text("Id") + "/json"));
                }
            }
        }
        return error;
    }

    /** Returns why a container would not continue with the image and the data of its service, or an empty string. */
    private String mismatch(ReturnedProject.Service service, JsonView container) throws IOException {
        if (!container.text("Config", "Image").contains("@")
                && !container
                        .text("Image")
                        .equals(engine.get("/images/" + service.tag() + "/json").text("Id"))) {
            return "service " + service.key() + " would not run " + service.tag();
        }
        // A rotation changes a secret without its file.
        for (JsonView mount : container.list("Mounts")) {
            String staged = service.files().get(MountLabels.normalized(mount.text("Destination")));
            if (staged != null
                    && !compose.host()
                            .call("differs", home, Map.of("SOURCE", mount.text("Source"), "NAME", staged))
                            .isEmpty()) {
                return mount.text("Source") + " differs from what service " + service.key() + " had at "
                        + mount.text("Destination");
            }
        }
        for (Map.Entry<String, String> data : service.data().entrySet()) {
            String field = data.getValue().startsWith("/") ? "Source" : "Name";
            if (container.list("Mounts").stream()
                    .noneMatch(mount ->
                            MountLabels.normalized(mount.text("Destination")).equals(data.getKey())
                                    && MountLabels.normalized(mount.text(field))
                                            .equals(MountLabels.normalized(data.getValue())))) {
                return "service " + service.key() + " would not mount " + data.getValue() + " at " + data.getKey();
            }
        }
        return "";
    }

    /**
     * Starts the services that have these IDs, and waits for their health checks. Returns a failure, or an empty
     * string.
     */
    String start(List<String> running) throws IOException {
        List<String> keys = keys(service -> running.contains(service.id()));
        String error = compose.up(home, project.fileOptions(), List.of("-d", "--no-deps", "--no-recreate"), keys);
        if (!error.isEmpty()) {
            return error;
        }
        try {
            HostTasks.await(HEALTH_TIMEOUT, () -> withStatus(keys, ".*health: starting.*"));
        } catch (IOException _) {
            // The next line reports the container, or meets the same failure.
        }
        return withStatus(keys, "(Created|Restarting|Exited \\([1-9]|.*unhealthy|.*health: starting).*");
    }

    private String withStatus(List<String> keys, String pattern) throws IOException {
        return containers().stream()
                .filter(container -> keys.contains(container.text("Labels", DockerSnapshot.SERVICE_LABEL))
                        && container.text("Status").matches(pattern))
                .map(container -> "service " + container.text("Labels", DockerSnapshot.SERVICE_LABEL) + ": "
                        + container.text("Status"))
                .collect(Collectors.joining("; "));
    }
}
