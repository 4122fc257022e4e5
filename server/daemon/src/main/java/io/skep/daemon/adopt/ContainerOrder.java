package io.skep.daemon.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Acts on containers in parallel, as far as their dependencies allow. */
final class ContainerOrder {
    private static final String DEPENDS_ON = "com.docker.compose.depends_on";

    interface Action {
        void run(JsonView container) throws IOException, InterruptedException;
    }

    private final List<JsonView> containers;
    private final BiPredicate<JsonView, JsonView> waitsFor;
    private final Action action;
    private final Map<String, CompletableFuture<?>> begun = new HashMap<>();

    /** @param waitsFor whether the action on the first container waits for that on the second */
    ContainerOrder(List<JsonView> containers, BiPredicate<JsonView, JsonView> waitsFor, Action action) {
        this.containers = containers;
        this.waitsFor = waitsFor;
        this.action = action;
    }

    /** Acts on the selected containers and on those that they wait for, but never twice on one. */
    void run(Predicate<JsonView> selected) throws IOException, InterruptedException {
        try {
            begin(selected).get();
        } catch (ExecutionException e) {
            throw new IOException(Objects.requireNonNullElse(e.getCause(), e).getMessage(), e);
        }
    }

    private CompletableFuture<?> begin(Predicate<JsonView> selected) {
        return CompletableFuture.allOf(
                containers.stream().filter(selected).map(this::beginOne).toArray(CompletableFuture<?>[]::new));
    }

    private CompletableFuture<?> beginOne(JsonView container) {
        // The placeholder ends a cycle.
        CompletableFuture<?> known = begun.putIfAbsent(container.text("Id"), CompletableFuture.completedFuture(true));
        if (known != null) {
            return known;
        }
        CompletableFuture<?> done = begin(other -> waitsFor.test(container, other))
                .thenRunAsync(
                        () -> {
                            try {
                                action.run(container);
                            } catch (IOException | InterruptedException e) {
                                throw new CompletionException(e);
                            }
                        },
                        Thread::startVirtualThread);
        begun.put(container.text("Id"), done);
        return done;
    }

    /** Returns whether a container starts after another, and stops before it. */
    static boolean needs(JsonView container, JsonView other) {
        JsonView host = container.at("HostConfig");
        List<String> references = new ArrayList<>(host.strings("Links"));
        references.addAll(host.strings("VolumesFrom"));
        for (String mode : List.of("NetworkMode", "PidMode", "IpcMode")) {
            if (host.text(mode).startsWith("container:")) {
                references.add(host.text(mode).substring("container:".length()));
            }
        }
        if (references.stream()
                .map(reference -> reference.replaceAll("^/|:.*", ""))
                .anyMatch(name -> name.equals(DockerSnapshot.name(other)) || name.equals(other.text("Id")))) {
            return true;
        }
        if (container.has("Config", "Labels", DEPENDS_ON)) {
            return dependency(container, other).isPresent();
        }
        // Compose 1 records no dependencies, but creates them first. Those with a volume are the ones that matter.
        return inOneProject(container, other)
                && !DockerSnapshot.service(container).equals(DockerSnapshot.service(other))
                && other.list("Mounts").stream()
                        .anyMatch(mount -> mount.text("Type").equals("volume"))
                && other.text("Created").compareTo(container.text("Created")) < 0;
    }

    static boolean needsHealthy(JsonView container, JsonView other) {
        return dependency(container, other).orElse("").contains(":service_healthy");
    }

    private static Optional<String> dependency(JsonView container, JsonView other) {
        return Stream.of(DockerSnapshot.label(container, DEPENDS_ON).split(",", -1))
                .filter(entry ->
                        inOneProject(container, other) && entry.split(":", 2)[0].equals(DockerSnapshot.service(other)))
                .findFirst();
    }

    private static boolean inOneProject(JsonView one, JsonView other) {
        return !DockerSnapshot.project(one).isEmpty()
                && DockerSnapshot.project(one).equals(DockerSnapshot.project(other));
    }
}
