package io.skep.compose.deploy;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Lists stacks, and the tasks of one. */
public final class StackListing {
    /**
     * A stack with the counts of its running and desired tasks, neither of which includes jobs or tasks that have
     * completed for good.
     */
    public record Stack(String name, int services, long running, long desired, List<String> ports) {}

    /** A task, or a placeholder with an empty ID for a service without tasks. */
    public record Task(
            String id,
            String name,
            String service,
            String image,
            String node,
            String desiredState,
            String state,
            String error,
            List<String> ports) {}

    private final StackApi api;

    public StackListing(StackApi api) {
        this.api = api;
    }

    public List<Stack> stacks() throws IOException {
        Map<String, List<JsonView>> byStack = api
                .get("/services" + ApiRequest.filters(Map.of("label", List.of(StackLabels.NAMESPACE))) + "&status=true")
                .list()
                .stream()
                .sorted(Comparator.comparing(service -> service.text("Spec", "Name")))
                .collect(Collectors.groupingBy(
                        service -> service.text("Spec", "Labels", StackLabels.NAMESPACE),
                        TreeMap::new,
                        Collectors.toList()));
        List<Stack> stacks = new ArrayList<>();
        for (Map.Entry<String, List<JsonView>> stack : byStack.entrySet()) {
            List<JsonView> services = stack.getValue();
            long running = count(services, "RunningTasks");
            long desired = count(services, "DesiredTasks");
            stacks.add(new Stack(
                    stack.getKey(),
                    services.size(),
                    running,
                    running < desired ? Math.max(running, desired - completed(stack.getKey())) : desired,
                    services.stream()
                            .flatMap(service -> ports(service).stream())
                            .toList()));
        }
        return stacks;
    }

    /** Counts the replicas that have exited with 0 and are not restarted, which Docker's API still lists as desired. */
    private long completed(String stack) throws IOException {
        return DeployedService.list(api, stack).values().stream()
                .filter(service -> DeployedService.mode(service.spec()).equals("Replicated")
                        && !service.service().flag("Stopped"))
                .mapToLong(service -> Math.min(
                        service.spec().number("Mode", "Replicated", "Replicas"),
                        service.newestTasks().stream()
                                .filter(task -> DeployedService.state(task).equals("complete"))
                                .count()))
                .sum();
    }

    private static long count(List<JsonView> services, String field) {
        return services.stream()
                .filter(service -> !DeployedService.mode(service.at("Spec")).endsWith("Job"))
                .mapToLong(service -> service.number("ServiceStatus", field))
                .sum();
    }

    /**
     * Lists by service and slot, the newest task first. Without {@code all}, it omits replaced tasks that have ended.
     */
    public List<Task> tasks(String stack, boolean all) throws IOException {
        Map<String, DeployedService> services = new TreeMap<>(DeployedService.list(api, stack));
        if (services.isEmpty()) {
            throw new IOException("stack " + stack + " not found; see skep stack ls");
        }
        Map<String, String> nodes = new HashMap<>();
        Set<String> down = new HashSet<>();
        for (JsonView node : api.get("/nodes").list()) {
            nodes.put(node.text("ID"), node.text("Description", "Hostname"));
            if (node.text("Status", "State").equals("down")) {
                down.add(node.text("ID"));
            }
        }
        List<Task> rows = new ArrayList<>();
        services.forEach((name, service) -> {
            List<JsonView> tasks = shown(service, all);
            for (JsonView task : tasks) {
                String node = nodes.getOrDefault(task.text("NodeID"), task.text("NodeID"));
                boolean global = DeployedService.mode(service.spec()).startsWith("Global");
                rows.add(new Task(
                        task.text("ID"),
                        name + "." + (global ? node : service.slot(task)),
                        name,
                        task.text("Spec", SpecEdits.CONTAINER, "Image"),
                        node,
                        task.text("DesiredState"),
                        DeployedService.state(task),
                        down.contains(task.text("NodeID")) && !DeployedService.hasEnded(task)
                                ? "node is down; this is the last state that it reported"
                                : task.text("Status", "Err"),
                        DeployedService.hasEnded(task) ? List.of() : ports(service.service())));
            }
            if (tasks.isEmpty()) {
                String image = service.spec().text(SpecEdits.TASK, SpecEdits.CONTAINER, "Image");
                rows.add(new Task("", name, name, image, "", "", service.idleState(), "", List.of()));
            }
        });
        return rows;
    }

    private static List<JsonView> shown(DeployedService service, boolean all) {
        if (service.service().flag("Stopped") && !all) {
            return service.tasks().stream()
                    .filter(task -> DeployedService.state(task).equals("running"))
                    .toList();
        }
        var newest = service.newestTasks().stream().map(task -> task.text("ID")).collect(Collectors.toSet());
        return service.tasks().stream()
                .filter(task -> all || !DeployedService.hasEnded(task) || newest.contains(task.text("ID")))
                .sorted(Comparator.comparingLong((JsonView task) -> task.number("Slot"))
                        .thenComparing(service::slot)
                        .thenComparing(task -> Instant.parse(task.text("CreatedAt")), Comparator.reverseOrder()))
                .toList();
    }

    /** Returns the published ports in Docker's format, including ports bound to an address. */
    public static List<String> ports(JsonView service) {
        List<String> ports = new ArrayList<>();
        for (JsonView port : service.list("Endpoint", "Ports")) {
            long published = port.number("PublishedPort");
            ports.add("*:" + (published == 0 ? "*" : String.valueOf(published)) + "->" + port.number("TargetPort") + "/"
                    + port.text("Protocol"));
        }
        for (String entry :
                service.text("Spec", "Labels", SkepLabel.PORTS.key()).split(",", -1)) {
            String port = entry.strip();
            int target = port.lastIndexOf(':');
            if (target > 0) {
                ports.add(port.substring(0, target) + "->" + port.substring(target + 1)
                        + (port.contains("/") ? "" : "/tcp"));
            }
        }
        return ports;
    }
}
