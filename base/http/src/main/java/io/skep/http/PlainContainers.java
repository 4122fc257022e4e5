package io.skep.http;

import io.skep.common.json.JsonView;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The containers of a {@link DockerSnapshot} that move to another engine as containers, under their names. */
public final class PlainContainers {
    static final String JOINED = "container:";
    static final List<String> NAMESPACE_MODES = List.of("NetworkMode", "PidMode", "IpcMode");

    private static final int NOT_MODIFIED = 304;

    private final DockerSnapshot source;
    private final List<JsonView> ordered = new ArrayList<>();

    /**
     * Selects the containers outside Compose projects, without those of {@code docker compose run}, whose commands must
     * not run twice.
     */
    public PlainContainers(DockerSnapshot source) {
        this(
                source,
                source.plainContainers().stream()
                        .filter(container -> !DockerSnapshot.isOneOff(container))
                        .toList());
    }

    /** Selects these containers, except those of tasks. */
    public PlainContainers(DockerSnapshot source, List<JsonView> containers) {
        this.source = source;
        Set<String> pending = containers.stream()
                .filter(container -> DockerSnapshot.label(container, "com.docker.swarm.task.id")
                        .isEmpty())
                .filter(container -> !List.of("dead", "removing").contains(container.text("State", "Status")))
                .map(DockerSnapshot::name)
                .collect(Collectors.toCollection(HashSet::new));
        containers.stream()
                .sorted(Comparator.comparing(container -> container.text("Created")))
                .forEach(container -> add(container, pending));
    }

    private void add(JsonView container, Set<String> pending) {
        if (pending.remove(DockerSnapshot.name(container))) {
            dependencies(container).forEach(name -> add(source.container(name), pending));
            ordered.add(container);
        }
    }

    /** Selects the containers of Compose projects too, for a host on which Compose keeps running them. */
    public static PlainContainers withProjects(DockerSnapshot source, Predicate<JsonView> selected) {
        return new PlainContainers(
                source,
                source.containers().stream()
                        .filter(container -> !DockerSnapshot.isOneOff(container) && selected.test(container))
                        .toList());
    }

    public DockerSnapshot source() {
        return source;
    }

    /** Returns the containers, each after its dependencies. */
    public List<JsonView> all() {
        return List.copyOf(ordered);
    }

    /** Returns the containers whose namespaces a container joins, or that it links to on the default bridge. */
    public List<String> dependencies(JsonView container) {
        Stream<String> joined = NAMESPACE_MODES.stream()
                .map(field -> container.text("HostConfig", field))
                .filter(mode -> mode.startsWith(JOINED))
                .map(mode -> mode.substring(JOINED.length()));
        Stream<String> linked = container.strings("HostConfig", "Links").stream()
                .filter(link -> link.startsWith("/"))
                .map(link -> link.substring(1).split(":", 2)[0]);
        return Stream.concat(joined, linked)
                .map(reference -> source.container(reference).has("Id")
                        ? DockerSnapshot.name(source.container(reference))
                        : reference)
                .distinct()
                .toList();
    }

    /** Returns the dependencies of a container that the other engine will not have under their names. */
    public List<String> missingDependencies(JsonView container) {
        return dependencies(container).stream()
                .filter(name -> ordered.stream().map(DockerSnapshot::name).noneMatch(name::equals))
                .toList();
    }

    /**
     * Starts the copies of the containers that ran. A second call starts those that have failed since, as a proxy does
     * whose backends have no names yet.
     *
     * @return a message for each container that did not start
     */
    public List<String> start(ApiClient engine) throws IOException {
        List<String> failures = new ArrayList<>();
        for (JsonView container : ordered) {
            try {
                if (DockerSnapshot.isRunning(container)) {
                    start(engine, container);
                }
            } catch (ApiStatusException e) {
                if (e.status() != NOT_MODIFIED) {
                    failures.add("failed to start container " + DockerSnapshot.name(container) + ": " + e.getMessage());
                }
            }
        }
        return failures;
    }

    private static void start(ApiClient engine, JsonView container) throws IOException {
        JsonView state = engine.find(path(container) + "/json").at("State");
        boolean completed = state.has("Status")
                ? state.text("Status").equals("exited") && state.number("ExitCode") == 0
                : container.flag("HostConfig", "AutoRemove");
        if (completed) {
            return;
        }
        if (!state.flag("Running")) {
            engine.send(ApiRequest.of("POST", path(container) + "/start"));
        }
        if (container.flag("State", "Paused") && !state.flag("Paused")) {
            engine.send(ApiRequest.of("POST", path(container) + "/pause"));
        }
    }

    /** Returns the API path of a container on either engine. */
    public static String path(JsonView container) {
        return "/containers/" + ApiRequest.encode(DockerSnapshot.name(container));
    }
}
