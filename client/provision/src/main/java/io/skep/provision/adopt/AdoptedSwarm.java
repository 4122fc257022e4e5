package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.provision.adopt.AdoptionJournal.FormerNode;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.apply.ManagerApi;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The swarm commands of an adoption. They go to the first manager, and work the same on Docker and on Skep. They name
 * no API version, because an update through an older version would drop the newer fields of a spec.
 */
final class AdoptedSwarm {
    /** Constraint keys are case-insensitive, so upper case distinguishes temporary constraints from the user's. */
    private static final String EXCLUDE_NODE = "NODE.ID != ";

    private final ApiClient api;
    private final ManagerApi manager;

    AdoptedSwarm(ApiClient api) {
        this.api = api;
        this.manager = new ManagerApi(api);
    }

    /** Returns the service tasks that are meant to run, now or after their restart delay. */
    List<JsonView> desiredTasks() throws IOException {
        return api
                .get("/tasks?filters=" + ApiRequest.encode("{\"desired-state\":[\"running\",\"ready\"]}"))
                .list()
                .stream()
                .filter(task -> !task.text("ServiceID").isEmpty())
                .toList();
    }

    /**
     * Pauses all active nodes except {@code nodeId}, which may be empty. Paused nodes keep their tasks and get no new
     * ones, so the tasks of a manager whose engine is being replaced wait for it, instead of starting elsewhere on
     * empty volumes.
     */
    void pauseAllExcept(String nodeId) throws IOException {
        for (JsonView node : nodes()) {
            if (node.text("Spec", "Availability").equals("active")
                    && !node.text("ID").equals(nodeId)) {
                set(node.text("ID"), "Availability", "pause");
            }
        }
    }

    /** Lets a manager get its tasks back, even if the user had paused it. */
    void activate(FormerNode node) throws IOException {
        if (!node.availability().equals("drain")) {
            set(node.id(), "Availability", "active");
        }
    }

    void restoreAvailability(AdoptionJournal journal) throws IOException {
        for (JsonView node : nodes()) {
            String before = journal.node(node.text("ID")).availability();
            if (!before.isEmpty() && !before.equals(node.text("Spec", "Availability"))) {
                set(node.text("ID"), "Availability", before);
            }
        }
    }

    /** Demotes the other managers one by one, because Docker's Raft and Skep's cannot form one quorum. */
    void demoteAllExcept(String nodeId, Duration timeout) throws IOException {
        for (JsonView node : nodes()) {
            String id = node.text("ID");
            if (!id.equals(nodeId) && (node.text("Spec", "Role").equals("manager") || isInQuorum(node))) {
                HostTasks.await(timeout, () -> {
                    set(id, "Role", "worker");
                    return isInQuorum(node(id)) ? name(node) + " has not left the quorum" : "";
                });
            }
        }
    }

    /**
     * Promotes a node and confirms that on the node itself, because the leader lists a new member as reachable before
     * it has responded.
     */
    void promote(AdoptionHost host, Duration timeout) throws IOException {
        HostTasks.await(timeout, () -> {
            set(host.nodeId(), "Role", "manager");
            JsonView node = new AdoptedSwarm(host.api()).node(host.nodeId());
            return node.text("ManagerStatus", "Reachability").equals("reachable")
                    ? ""
                    : name(node) + " has not joined the quorum";
        });
    }

    /** Waits until a node is ready, with Skep or with Docker. */
    void awaitReady(String id, boolean skep, Duration timeout) throws IOException {
        HostTasks.await(timeout, () -> {
            JsonView node = node(id);
            return node.text("Status", "State").equals("ready") && runsSkep(node) == skep
                    ? ""
                    : name(node) + " has not connected to the manager";
        });
    }

    /** Waits for the workers that were ready before and are still members. */
    void awaitWorkers(AdoptionJournal journal, Duration timeout) throws IOException {
        HostTasks.await(
                timeout,
                () -> nodes().stream()
                        .filter(node -> journal.node(node.text("ID")).ready()
                                && !journal.node(node.text("ID")).manager()
                                && !node.text("Status", "State").equals("ready"))
                        .map(node -> "worker " + name(node) + " has not connected to the manager")
                        .collect(Collectors.joining("; ")));
    }

    /**
     * Waits until each service runs as many tasks on a host as before, or has no further task that could run there.
     * Uses the host's container list, because a task that stopped with the previous engine is still reported as running
     * for a while.
     */
    void awaitTasks(FormerNode node, ApiClient host, Duration timeout) throws IOException {
        HostTasks.await(timeout, () -> {
            Set<String> live = host.get("/containers/json").list().stream()
                    .map(container -> container.text("Labels", "com.docker.swarm.task.id"))
                    .collect(Collectors.toSet());
            List<JsonView> tasks = desiredTasks();
            for (Map.Entry<String, Long> service : node.tasks().entrySet()) {
                List<JsonView> here = tasks.stream()
                        .filter(task -> task.text("ServiceID").equals(service.getKey())
                                && List.of("", node.id()).contains(task.text("NodeID")))
                        .toList();
                long running = here.stream()
                        .filter(task ->
                                task.text("Status", "State").equals("running") && live.contains(task.text("ID")))
                        .count();
                if (running < Math.min(service.getValue(), here.size())) {
                    String name = api.get(servicePath(service.getKey())).text("Spec", "Name");
                    return "service " + name + " is not running again on " + node.name() + "; see \"docker service ps"
                            + " --no-trunc " + name + "\"";
                }
            }
            return "";
        });
    }

    /**
     * Constrains services that have mounts and ran only on managers, so that they cannot move to other managers. An
     * undo needs this, because it restarts the tasks of all managers together.
     */
    void keepServicesWithTheirData(AdoptionJournal journal) throws IOException {
        for (JsonView service : api.get("/services").list()) {
            String id = service.text("ID");
            List<FormerNode> holders = journal.nodes().stream()
                    .filter(node -> node.tasks().containsKey(id))
                    .toList();
            if (service.at("Spec", "Mode", "Replicated").value() != null
                    && !service.list("Spec", "TaskTemplate", "ContainerSpec", "Mounts")
                            .isEmpty()
                    && holders.stream().allMatch(FormerNode::manager)
                    && holders.stream()
                            .anyMatch(node -> !node.id().equals(journal.first().nodeId()))) {
                exclude(
                        service,
                        journal.nodes().stream()
                                .filter(node -> node.manager() && !holders.contains(node))
                                .map(node -> EXCLUDE_NODE + node.id())
                                .toList());
            }
        }
    }

    /** Undoes {@link #keepServicesWithTheirData}. */
    void releaseServices() throws IOException {
        for (JsonView service : api.get("/services").list()) {
            exclude(service, List.of());
        }
    }

    /** Replaces the temporary constraints. Docker restarts no task whose node still meets the constraints. */
    private void exclude(JsonView service, List<String> exclusions) throws IOException {
        List<String> before = service.list("Spec", "TaskTemplate", "Placement", "Constraints").stream()
                .map(JsonView::text)
                .toList();
        List<String> after = new ArrayList<>(before);
        after.removeIf(constraint -> constraint.startsWith(EXCLUDE_NODE));
        after.addAll(exclusions);
        if (after.equals(before)) {
            return;
        }
        manager.update(servicePath(service.text("ID")), spec -> {
            Map<String, @Nullable Object> template = new JsonView(spec).fields("TaskTemplate");
            Map<String, @Nullable Object> placement = new JsonView(template).fields("Placement");
            placement.put("Constraints", after);
            template.put("Placement", placement);
            spec.put("TaskTemplate", template);
        });
    }

    private void set(String nodeId, String field, String value) throws IOException {
        if (!node(nodeId).text("Spec", field).equals(value)) {
            manager.update("/nodes/" + ApiRequest.encode(nodeId), spec -> spec.put(field, value));
        }
    }

    private List<JsonView> nodes() throws IOException {
        return api.get("/nodes").list();
    }

    private JsonView node(String id) throws IOException {
        return api.get("/nodes/" + ApiRequest.encode(id));
    }

    private static String servicePath(String id) {
        return "/services/" + ApiRequest.encode(id);
    }

    static boolean runsSkep(JsonView node) {
        return node.fields("Description", "Engine", "Labels").containsKey(SkepLabel.VERSION.key());
    }

    private static boolean isInQuorum(JsonView node) {
        return node.at("ManagerStatus").value() != null;
    }

    private static String name(JsonView node) {
        return node.text("Description", "Hostname");
    }
}
