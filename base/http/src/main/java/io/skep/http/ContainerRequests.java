package io.skep.http;

import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Turns an inspected container into the requests that create it on another engine. */
public final class ContainerRequests {
    private static final Set<String> ORDINARY_RUNTIMES = Set.of("runc", "crun", "io.containerd.runc.v2");
    private static final int SHORT_ID = 12;
    private static final String COMPOSE_IMAGE = "com.docker.compose.image";

    /** Later versions of Compose record an image's manifest, if the engine lists one. Some builds have no version. */
    private static final Pattern BY_IMAGE_ID = Pattern.compile("v?([0-4]|5\\.[0-3])\\..*");

    private final DockerSnapshot source;
    private final JsonView container;

    public ContainerRequests(DockerSnapshot source, JsonView container) {
        this.source = source;
        this.container = container;
    }

    /** Creates the container with all its networks, and returns its ID. */
    public String create(ApiClient engine, String image) throws IOException {
        Map<String, @Nullable Object> request = creation(image);
        relabel(request, engine, image);
        String id = engine.post("/containers/create?name=" + ApiRequest.encode(DockerSnapshot.name(container)), request)
                .text("Id");
        connectOtherNetworks(engine, id);
        return id;
    }

    /** Before API 1.44, a container is created with one network. */
    public void connectOtherNetworks(ApiClient engine, String id) throws IOException {
        for (var endpoint : endpoints().entrySet()) {
            if (!endpoint.getKey().equals(networkMode())) {
                engine.post(
                        "/networks/" + ApiRequest.encode(endpoint.getKey()) + "/connect",
                        Map.of("Container", id, "EndpointConfig", endpoint.getValue()));
            }
        }
    }

    /** Like {@link #creation}, with all networks, for API 1.44 and later. */
    public Map<String, @Nullable Object> creationWithNetworks(String image) {
        Map<String, @Nullable Object> request = creation(image);
        if (request.containsKey("NetworkingConfig")) {
            request.put("NetworkingConfig", Map.of("EndpointsConfig", endpoints()));
        }
        return request;
    }

    /** Returns the body of {@code POST /containers/create}. It keeps the host name, which some data depends on. */
    public Map<String, @Nullable Object> creation(String image) {
        Map<String, @Nullable Object> request = container.fields("Config");
        request.put("Image", image);
        if (container.list("Config", "Entrypoint").isEmpty()) {
            // Otherwise the image's would apply.
            request.put("Entrypoint", List.of(""));
        }
        String mode = networkMode();
        if (mode.startsWith(PlainContainers.JOINED)) {
            request.keySet().removeAll(Set.of("Hostname", "Domainname", "ExposedPorts", "MacAddress"));
        } else if (container.text("HostConfig", "UTSMode").equals("host")) {
            request.remove("Hostname");
        }
        request.put("HostConfig", hostConfig());
        Map<String, @Nullable Object> endpoint = endpoints().get(mode);
        if (endpoint != null) {
            request.put("NetworkingConfig", Map.of("EndpointsConfig", Map.of(mode, endpoint)));
        }
        return request;
    }

    /**
     * Corrects the label by which Compose recognizes a container's image, because an image's ID depends on the kind of
     * image store. Otherwise the next {@code docker compose up} would recreate the container.
     */
    public void relabel(Map<String, @Nullable Object> request, ApiClient engine, String image) throws IOException {
        Map<String, String> labels = container.texts("Config", "Labels");
        if (labels.containsKey(COMPOSE_IMAGE)) {
            boolean byManifest = !BY_IMAGE_ID
                    .matcher(labels.getOrDefault("com.docker.compose.version", ""))
                    .matches();
            JsonView found = engine.get("/images/" + image + "/json?manifests=1");
            labels.put(
                    COMPOSE_IMAGE,
                    found.list("Manifests").stream()
                            .filter(manifest ->
                                    byManifest && manifest.text("Kind").equals("image") && manifest.flag("Available"))
                            .min(Comparator.comparing(
                                    manifest -> !manifest.text("ImageData", "Platform", "architecture")
                                            .equals(found.text("Architecture"))))
                            .map(manifest -> manifest.text("ID"))
                            .orElse(found.text("Id")));
            request.put("Labels", labels);
        }
    }

    private Map<String, @Nullable Object> hostConfig() {
        Map<String, @Nullable Object> host = container.fields("HostConfig");
        PlainContainers.NAMESPACE_MODES.forEach(field -> host.put(field, byName(container.text("HostConfig", field))));
        host.put("NetworkMode", networkMode());
        host.put("PortBindings", portBindings());
        if (ORDINARY_RUNTIMES.contains(container.text("HostConfig", "Runtime"))) {
            host.remove("Runtime");
        }
        putMounts(host);
        return host;
    }

    private String byName(String mode) {
        JsonView other = mode.startsWith(PlainContainers.JOINED)
                ? source.container(mode.substring(PlainContainers.JOINED.length()))
                : JsonView.EMPTY;
        return other.has("Id") ? PlainContainers.JOINED + DockerSnapshot.name(other) : mode;
    }

    /** The stored mode may be an ID, or a network that the container has left. */
    private String networkMode() {
        String mode = container.text("HostConfig", "NetworkMode");
        if (mode.startsWith(PlainContainers.JOINED) || mode.equals("host")) {
            return byName(mode);
        }
        Set<String> networks = endpoints().keySet();
        String name = mode.equals("default") ? "bridge" : networkName(mode);
        return networks.contains(name) ? name : networks.stream().findFirst().orElse("none");
    }

    private String networkName(String reference) {
        JsonView network = source.network(reference);
        return network.has("Name") ? network.text("Name") : reference;
    }

    private Map<String, Map<String, @Nullable Object>> endpoints() {
        Map<String, Map<String, @Nullable Object>> endpoints = new TreeMap<>();
        container.members("NetworkSettings", "Networks").forEach((network, endpoint) -> {
            Map<String, @Nullable Object> settings = requestedSettings(container, endpoint);
            // The LAN's router knows the container by this address.
            if (source.network(network).text("Driver").equals("macvlan")) {
                settings.put("MacAddress", endpoint.text("MacAddress"));
            }
            endpoints.put(networkName(network), settings);
        });
        return endpoints;
    }

    /** Returns the settings of an endpoint without those that its engine has assigned. */
    public static Map<String, @Nullable Object> requestedSettings(JsonView container, JsonView endpoint) {
        Map<String, @Nullable Object> settings = endpoint.fields();
        settings.keySet().retainAll(Set.of("IPAMConfig", "Links", "DriverOpts", "GwPriority"));
        settings.put(
                "Aliases",
                endpoint.strings("Aliases").stream()
                        .filter(alias -> alias.length() != SHORT_ID
                                || !container.text("Id").startsWith(alias))
                        .toList());
        return settings;
    }

    /** A port whose number the engine has chosen keeps that number. */
    private Map<String, @Nullable Object> portBindings() {
        Map<String, @Nullable Object> bindings = container.fields("HostConfig", "PortBindings");
        container.members("NetworkSettings", "Ports").forEach((port, bound) -> {
            List<JsonView> requested = container.list("HostConfig", "PortBindings", port);
            if (requested.size() <= 1 && !bound.list().isEmpty()) {
                bindings.put(
                        port,
                        List.of(Map.of(
                                "HostIp",
                                requested.isEmpty() ? "" : requested.getFirst().text("HostIp"),
                                "HostPort",
                                bound.list().getFirst().text("HostPort"))));
            }
        });
        return bindings;
    }

    /** Names each anonymous or inherited mount, which would otherwise get a new, empty volume. */
    private void putMounts(Map<String, @Nullable Object> host) {
        Map<String, JsonView> unnamed = new TreeMap<>();
        container
                .list("Mounts")
                .forEach(point -> unnamed.put(MountLabels.normalized(point.text("Destination")), point));
        List<String> binds = new ArrayList<>();
        for (String bind : container.strings("HostConfig", "Binds")) {
            String[] parts = bind.split(":", -1);
            if (parts.length > 1 && parts[1].startsWith("/")) {
                binds.add(bind);
                unnamed.remove(MountLabels.normalized(parts[1]));
            }
        }
        List<Map<String, @Nullable Object>> mounts = new ArrayList<>();
        for (JsonView mount : container.list("HostConfig", "Mounts")) {
            Map<String, @Nullable Object> fields = mount.fields();
            JsonView point = unnamed.remove(MountLabels.normalized(mount.text("Target")));
            if (point != null && point.text("Type").equals("volume")) {
                fields.put("Source", point.text("Name"));
            }
            mounts.add(fields);
        }
        container.fields("HostConfig", "Tmpfs").keySet().forEach(path -> unnamed.remove(MountLabels.normalized(path)));
        unnamed.forEach((target, point) -> {
            String from = point.text(point.text("Type").equals("volume") ? "Name" : "Source");
            String propagation = point.text("Type").equals("bind") ? point.text("Propagation") : "";
            if (!from.isEmpty()) {
                binds.add(from + ":" + target + (point.flag("RW") ? ":rw" : ":ro")
                        + (propagation.isEmpty() ? "" : "," + propagation));
            }
        });
        host.remove("VolumesFrom");
        host.put("Binds", binds);
        host.put("Mounts", mounts);
    }
}
