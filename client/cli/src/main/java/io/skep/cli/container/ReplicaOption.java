package io.skep.cli.container;

import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The option {@code --index}, and the choice of a service's containers. */
final class ReplicaOption {
    @Option(names = "--index", paramLabel = "N", description = "Number of the replica, if the service has several")
    private @Nullable Integer index;

    /**
     * The container of a task.
     *
     * @param path in the API
     */
    record Replica(String name, String path, String nodeId, boolean running) {}

    OptionalInt index() {
        return index == null ? OptionalInt.empty() : OptionalInt.of(index);
    }

    /** Returns the running replica with the lowest number. */
    Replica firstRunning(ApiClient api, ServiceResolver resolver, ServiceTarget target) throws IOException {
        List<Replica> running =
                replicas(resolver, target).stream().filter(Replica::running).toList();
        if (running.isEmpty()) {
            throw notRunning(target);
        }
        return firstReachable(api, running);
    }

    /** Returns the running replicas by their numbers, or else the latest container. */
    List<Replica> runningOrLatest(ServiceResolver resolver, ServiceTarget target) throws IOException {
        List<Replica> all = replicas(resolver, target);
        if (all.isEmpty()) {
            throw notRunning(target);
        }
        List<Replica> running = all.stream().filter(Replica::running).toList();
        return running.isEmpty() ? List.of(all.getFirst()) : running;
    }

    /** Returns the first replica on a Skep node. */
    static Replica firstReachable(ApiClient api, List<Replica> replicas) throws IOException {
        String refusal = "";
        for (Replica replica : replicas) {
            JsonView node = api.find("/nodes/" + replica.nodeId()).at("Description");
            if (!node.has("Engine") || node.has("Engine", "Labels", SkepLabel.VERSION.key())) {
                return replica;
            }
            refusal = replica.name() + " is on node " + node.text("Hostname")
                    + ", which runs Docker Engine: managers can read its logs, but cannot reach into its containers;"
                    + " use the docker CLI on that node, or move the service to a Skep node";
        }
        throw new IOException(refusal);
    }

    private List<Replica> replicas(ServiceResolver resolver, ServiceTarget target) throws IOException {
        JsonView named = target.task();
        return (named != null ? List.of(named) : resolver.tasks(target))
                .stream()
                        .filter(task -> index == null || task.number("Slot") == index)
                        .filter(task -> isRunning(task) || !containerId(task).isEmpty())
                        .sorted(Comparator.comparingLong((JsonView task) -> task.number("Slot"))
                                .thenComparing(task -> containerId(task).isEmpty()))
                        .map(task -> replica(target, task))
                        .toList();
    }

    private static Replica replica(ServiceTarget target, JsonView task) {
        String name = target.name() + "."
                + (task.number("Slot") == 0 ? task.text("NodeID") : Long.toString(task.number("Slot")));
        // A node reports the container's ID only once the health check has passed.
        String container = containerId(task).isEmpty() ? name + "." + task.text("ID") : containerId(task);
        return new Replica(name, "/containers/" + container, task.text("NodeID"), isRunning(task));
    }

    private static String containerId(JsonView task) {
        return task.text("Status", "ContainerStatus", "ContainerID");
    }

    private static boolean isRunning(JsonView task) {
        return List.of("starting", "running").contains(task.text("Status", "State"))
                && List.of("running", "complete").contains(task.text("DesiredState"));
    }

    private IOException notRunning(ServiceTarget target) {
        String name = target.name();
        if (target.service().flag("Stopped")) {
            return new IOException(
                    "service " + name + " is stopped; use skep run, or start it with: skep start " + name);
        }
        return new IOException(
                index != null || target.task() != null
                        ? "that replica of service " + name + " is not running; see: skep service ps " + name
                        : "service " + name + " has no running task; use skep run, or see: skep why " + name);
    }
}
