package io.skep.compose.deploy;

import io.skep.apitypes.service.ServiceChange;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/** Removes the services, secrets, configs and networks of a stack. It never removes a volume. */
public final class StackRemoval {
    /** Polling is needed too, because a node that goes down causes no task event. */
    private static final Duration RECHECK_INTERVAL = Duration.ofSeconds(3);

    private final StackApi api;
    private final InstantSource clock;
    private final Consumer<String> progress;

    public StackRemoval(StackApi api, InstantSource clock, Consumer<String> progress) {
        this.api = api;
        this.clock = clock;
        this.progress = progress;
    }

    /**
     * Removes as many objects as possible, and returns the names of the volumes that the services have mounted.
     *
     * @param timeout how long to wait for the tasks to stop and release their networks
     */
    public Set<String> remove(String stack, Duration timeout) throws IOException, InterruptedException {
        List<JsonView> services = api.list("services", stack);
        List<JsonView> secrets = api.list("secrets", stack);
        List<JsonView> configs = api.list("configs", stack);
        List<JsonView> networks = networks(stack);
        if (services.isEmpty() && secrets.isEmpty() && configs.isEmpty() && networks.isEmpty()) {
            throw notFound(stack);
        }
        api.confirmRemoval(services);
        List<String> errors = new ArrayList<>();
        removeServices(services, errors);
        if (errors.isEmpty()) {
            remove("secret", secrets, errors);
            remove("config", configs, errors);
            awaitTasks(stack, services, clock.instant().plus(timeout), errors);
            remove("network", networks, errors);
        }
        if (!errors.isEmpty()) {
            throw new IOException("failed to remove all of stack " + stack + ": " + String.join("; ", errors)
                    + "; repeat the command once that is resolved");
        }
        return volumes(services);
    }

    /** Checks a removal, and returns what it would remove. */
    public List<StackChange> preview(String stack) throws IOException {
        if (!exists(stack)) {
            throw notFound(stack);
        }
        List<JsonView> services = api.list("services", stack);
        try {
            submit(services, true);
        } catch (ApiStatusException e) {
            // A Docker Engine has no dry run.
            if (e.status() != 501) {
                throw e;
            }
        }
        List<StackChange> objects = new ArrayList<>();
        for (String kind : List.of("service", "secret", "config", "network")) {
            (kind.equals("network") ? networks(stack) : api.list(kind + "s", stack))
                    .stream()
                            .map(StackRemoval::name)
                            .sorted()
                            .forEach(name -> objects.add(new StackChange(kind, name, StackChange.Action.REMOVE)));
        }
        return objects;
    }

    private void removeServices(List<JsonView> services, List<String> errors) throws IOException {
        services.forEach(service -> progress.accept("Removing service " + name(service)));
        try {
            submit(services, false);
        } catch (ApiStatusException e) {
            if (e.status() == 404 || e.status() == 501) {
                // Another client has just removed one of them, or the manager is a Docker Engine.
                remove("service", services, errors);
            } else {
                errors.add(String.valueOf(e.getMessage()));
            }
        }
    }

    private void submit(List<JsonView> services, boolean dryRun) throws IOException {
        List<String> ids = services.stream().map(service -> service.text("ID")).toList();
        var _ = api.call(
                ServiceRoutes.CHANGE.at().withBody(new ServiceChange(ids, ServiceChange.Action.REMOVE, null, dryRun)));
    }

    private static String name(JsonView object) {
        return object.has("Spec") ? object.text("Spec", "Name") : object.text("Name");
    }

    /** Returns whether a stack has any object other than volumes. */
    public boolean exists(String stack) throws IOException {
        for (String kind : List.of("services", "secrets", "configs")) {
            if (!api.list(kind, stack).isEmpty()) {
                return true;
            }
        }
        return !networks(stack).isEmpty();
    }

    public static IOException notFound(String stack) {
        return new IOException("stack " + stack + " not found; see skep stack ls");
    }

    private List<JsonView> networks(String stack) throws IOException {
        return api.list("networks", stack).stream()
                .filter(network -> network.text("Scope").equals("swarm"))
                .toList();
    }

    private void remove(String kind, List<JsonView> objects, List<String> errors) throws IOException {
        // A restricted path goes last, or the route of a shorter one would get its requests in the meantime.
        List<String> deferred = new ArrayList<>();
        for (JsonView object : objects) {
            boolean network = kind.equals("network");
            String name = name(object);
            progress.accept("Removing " + kind + " " + name);
            String path = "/" + kind + "s/" + object.text(network ? "Id" : "ID");
            try {
                if (!api.sendUnlessWidening(ApiRequest.of("DELETE", path))) {
                    deferred.add(path);
                }
            } catch (ApiStatusException e) {
                if (e.status() != 404) {
                    errors.add(kind + " " + name + ": " + e.getMessage());
                }
            }
        }
        for (String path : deferred) {
            api.deleteIfExists(path);
        }
    }

    private void awaitTasks(String stack, List<JsonView> services, Instant deadline, List<String> errors)
            throws IOException, InterruptedException {
        try (TaskEvents events = api.followTasks(services)) {
            while (hasTaskOnReadyNode(stack)) {
                if (clock.instant().isAfter(deadline)) {
                    errors.add("its tasks have not stopped yet");
                    return;
                }
                events.await(RECHECK_INTERVAL);
            }
        }
    }

    /** Ignores tasks on down nodes, which cannot report that a task has stopped. */
    private boolean hasTaskOnReadyNode(String stack) throws IOException {
        Set<String> nodes = new TreeSet<>();
        api.list("tasks", stack).stream()
                .filter(task -> !DeployedService.hasEnded(task))
                .forEach(task -> nodes.add(task.text("NodeID")));
        for (String node : nodes) {
            if (node.isEmpty()
                    || api.find("/nodes/" + node).text("Status", "State").equals("ready")) {
                return true;
            }
        }
        return false;
    }

    private static Set<String> volumes(List<JsonView> services) {
        Set<String> names = new TreeSet<>();
        for (JsonView service : services) {
            for (JsonView mount : service.list("Spec", SpecEdits.TASK, SpecEdits.CONTAINER, "Mounts")) {
                if (mount.text("Type").equals("volume")
                        && !mount.text("Source").isEmpty()
                        && !mount.text("VolumeOptions", "Labels", SkepLabel.VOLUME.key())
                                .equals("ephemeral")) {
                    names.add(mount.text("Source"));
                }
            }
        }
        return names;
    }
}
