package io.skep.http;

import io.skep.common.ApiVersion;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The objects of one engine, as the Docker Engine API's inspect endpoints return them. It contains secrets, such as
 * environment variables and volume options.
 */
public final class DockerSnapshot {
    public static final String PROJECT_LABEL = "com.docker.compose.project";
    public static final String SERVICE_LABEL = "com.docker.compose.service";

    private static final String ONE_OFF_LABEL = "com.docker.compose.oneoff";
    private static final Set<String> PREDEFINED_NETWORKS = Set.of("bridge", "host", "none");

    /** Docker 28's version. Without one, a request gets the engine's newest. */
    private static final ApiVersion PINNED = new ApiVersion(1, 51);

    /** Later versions may lack the fields of {@code /system/df} that the check for free space reads. */
    private static final ApiVersion NEWEST_USABLE = new ApiVersion(1, 52);

    private final JsonView json;

    /** Wraps an object with the fields Info, Containers, Images, Volumes and Networks. */
    public DockerSnapshot(JsonView json) {
        this.json = json;
    }

    /** Reads all objects of a running engine, omitting any that is removed meanwhile. */
    public static DockerSnapshot query(ApiClient api) throws IOException {
        String prefix = "/v" + negotiate(api.get("/version"));
        List<JsonView> containers =
                inspect(api, prefix + "/containers/", ids(api.list(prefix + "/containers/json?all=1")), "/json");
        containers.sort(Comparator.comparing(DockerSnapshot::name));
        Set<String> images = ids(api.list(prefix + "/images/json"));
        // The list omits an untagged image that is the parent of another.
        containers.forEach(container -> images.add(container.text("Image")));
        Map<String, @Nullable Object> json = new LinkedHashMap<>();
        json.put("Info", api.get(prefix + "/info").value());
        json.put("Containers", values(containers));
        json.put("Images", values(inspect(api, prefix + "/images/", images, "/json")));
        json.put("Volumes", api.get(prefix + "/volumes").at("Volumes").value());
        json.put("Networks", values(inspect(api, prefix + "/networks/", ids(api.list(prefix + "/networks")), "")));
        return new DockerSnapshot(new JsonView(json));
    }

    /**
     * Returns the supported API version nearest to the pinned one; Docker 20.10 and 29.0 have none in common.
     *
     * @param engine the response of {@code /version}
     */
    public static ApiVersion negotiate(JsonView engine) throws IOException {
        ApiVersion oldest = ApiVersion.parse(engine.text("MinAPIVersion"));
        ApiVersion newest = ApiVersion.parse(engine.text("ApiVersion"));
        if (oldest.compareTo(NEWEST_USABLE) > 0) {
            throw new IOException("Docker accepts only API version " + oldest + " and later; set min-api-version to "
                    + PINNED + " in /etc/docker/daemon.json, and restart Docker");
        }
        return new ApiVersion(PINNED.major(), Math.clamp(PINNED.minor(), oldest.minor(), newest.minor()));
    }

    private static Set<String> ids(List<JsonView> listed) {
        return new LinkedHashSet<>(
                listed.stream().map(object -> object.text("Id")).toList());
    }

    private static List<JsonView> inspect(ApiClient api, String prefix, Collection<String> ids, String suffix)
            throws IOException {
        List<JsonView> found = new ArrayList<>();
        for (String id : ids) {
            JsonView object = api.find(prefix + id + suffix);
            if (object.has("Id")) {
                found.add(object);
            }
        }
        return found;
    }

    private static List<?> values(List<JsonView> objects) {
        return objects.stream().map(JsonView::fields).toList();
    }

    public static DockerSnapshot parse(byte[] text) throws IOException {
        return new DockerSnapshot(JsonView.read(text));
    }

    /** Returns the input for {@link #parse}. */
    public byte[] toBytes() {
        return JsonText.compact(json.fields()).getBytes(StandardCharsets.UTF_8);
    }

    public JsonView info() {
        return json.at("Info");
    }

    /** Returns Docker's data root, a path on its host. */
    public String root() {
        return info().text("DockerRootDir");
    }

    /** Returns all containers, running or not, sorted by name. */
    public List<JsonView> containers() {
        return json.list("Containers");
    }

    public List<JsonView> images() {
        return json.list("Images");
    }

    public List<JsonView> volumes() {
        return json.list("Volumes");
    }

    public List<JsonView> networks() {
        return json.list("Networks");
    }

    /** Returns the networks of this host alone, except those that every engine has. */
    public List<JsonView> localNetworks() {
        return networks().stream()
                .filter(network ->
                        network.text("Scope").equals("local") && !PREDEFINED_NETWORKS.contains(network.text("Name")))
                .toList();
    }

    /** Returns the containers of each Compose project's services, by project name. */
    public SortedMap<String, List<JsonView>> projects() {
        SortedMap<String, List<JsonView>> projects = new TreeMap<>();
        for (JsonView container : containers()) {
            if (!project(container).isEmpty()) {
                projects.computeIfAbsent(project(container), _ -> new ArrayList<>())
                        .add(container);
            }
        }
        return projects;
    }

    /** Returns the containers that are not in {@link #projects}, including those of {@code docker compose run}. */
    public List<JsonView> plainContainers() {
        return containers().stream()
                .filter(container -> project(container).isEmpty())
                .toList();
    }

    /** Returns a container by its name, ID or ID prefix, or an empty view. */
    public JsonView container(String reference) {
        JsonView named = first(containers(), container -> name(container).equals(reference));
        return named.has("Id") || reference.isEmpty()
                ? named
                : first(containers(), container -> container.text("Id").startsWith(reference));
    }

    /** Returns an image by its full ID, as in a container's field Image, or an empty view. */
    public JsonView image(String id) {
        return first(images(), image -> image.text("Id").equals(id));
    }

    /** Returns a volume, or an empty view. */
    public JsonView volume(String name) {
        return first(volumes(), volume -> volume.text("Name").equals(name));
    }

    /** Returns a network by its name or full ID, or an empty view. */
    public JsonView network(String reference) {
        return first(
                networks(),
                network -> network.text("Name").equals(reference)
                        || network.text("Id").equals(reference));
    }

    private static JsonView first(List<JsonView> objects, Predicate<JsonView> wanted) {
        return objects.stream().filter(wanted).findFirst().orElse(JsonView.EMPTY);
    }

    /** Returns a container's name without the leading slash. */
    public static String name(JsonView container) {
        return container.text("Name").replaceFirst("^/", "");
    }

    public static String label(JsonView container, String key) {
        return container.text("Config", "Labels", key);
    }

    /**
     * Returns the Compose project of a service's container, or an empty string. The project label alone does not
     * decide: a container inherits it from an image that Compose has built.
     */
    public static String project(JsonView container) {
        return label(container, ONE_OFF_LABEL).equalsIgnoreCase("false") ? label(container, PROJECT_LABEL) : "";
    }

    public static String service(JsonView container) {
        return label(container, SERVICE_LABEL);
    }

    /** Returns whether {@code docker compose run} has created a container. */
    public static boolean isOneOff(JsonView container) {
        return label(container, ONE_OFF_LABEL).equalsIgnoreCase("true");
    }

    /** Returns whether a container is running, paused or restarting. */
    public static boolean isRunning(JsonView container) {
        return container.flag("State", "Running");
    }
}
