package io.skep.cli.ps;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.compose.deploy.DeployedService;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Lists one container for each replica, as Compose would have it, rather than the history of its tasks. */
public final class ContainerListing {
    private static final String CONTAINERS = "/containers/json";

    private final Map<String, JsonView> summaries = new HashMap<>();

    private ContainerListing(List<JsonView> containers) {
        containers.forEach(container -> summaries.put(container.text("Id"), container));
    }

    /** Lists the containers of all services, by name. */
    public static List<ListedContainer> ofCluster(ApiClient api) throws IOException {
        return list(api, Map.of());
    }

    /** Lists the containers of a stack, by name. */
    public static List<ListedContainer> ofStack(ApiClient api, String stack) throws IOException {
        return list(api, Map.of("label", List.of(StackLabels.NAMESPACE + "=" + stack)));
    }

    /** Lists the containers of the connected node that belong to no task. */
    static List<ListedContainer> withoutTask(ApiClient api) throws IOException {
        try {
            return api.list(CONTAINERS + query(Map.of(), "is-task", "false") + "&all=1").stream()
                    .map(summary -> new ListedContainer(JsonView.EMPTY, 0, JsonView.EMPTY, summary, false))
                    .toList();
        } catch (ApiStatusException e) {
            // The user may see only services, or the manager has no container engine.
            if (e.status() == 403 || e.status() == 503) {
                return List.of();
            }
            throw e;
        }
    }

    private static List<ListedContainer> list(ApiClient api, Map<String, List<String>> filters) throws IOException {
        List<JsonView> services = api.list("/services" + ApiRequest.filters(filters));
        Map<String, List<JsonView>> tasks = api.list("/tasks" + ApiRequest.filters(filters)).stream()
                .sorted(Comparator.comparing((JsonView task) -> Instant.parse(task.text("CreatedAt")))
                        .reversed())
                .collect(Collectors.groupingBy(task -> task.text("ServiceID")));
        List<JsonView> oneOffs = api.list("/tasks" + query(Map.of(), "runtime", "one-off"));
        // A one-off task's container lacks the stack's label.
        ContainerListing listing = new ContainerListing(
                api.list(CONTAINERS + query(oneOffs.isEmpty() ? filters : Map.of(), "scope", "swarm") + "&all=1"));
        List<ListedContainer> containers = new ArrayList<>();
        for (JsonView service : services) {
            containers.addAll(listing.replicas(service, tasks.getOrDefault(service.text("ID"), List.of())));
            oneOffs.stream()
                    .filter(task ->
                            task.text("Name").startsWith(service.text("Spec", "Name") + ".run.") && isListed(task))
                    .forEach(task -> containers.add(listing.of(service, task, false)));
        }
        containers.sort(Comparator.comparing(ListedContainer::name));
        return containers;
    }

    private static String query(Map<String, List<String>> filters, String key, String value) {
        Map<String, List<String>> all = new HashMap<>(filters);
        all.put(key, List.of(value));
        return ApiRequest.filters(all);
    }

    /** @param tasks newest first */
    private List<ListedContainer> replicas(JsonView service, List<JsonView> tasks) {
        boolean global = DeployedService.mode(service.at("Spec")).startsWith("Global");
        Map<String, List<JsonView>> slots = tasks.stream()
                .filter(ContainerListing::isListed)
                .collect(Collectors.groupingBy(
                        task -> global ? task.text("NodeID") : Long.toString(task.number("Slot"))));
        List<ListedContainer> replicas = new ArrayList<>();
        slots.values().forEach(slot -> replicas.add(current(service, slot)));
        for (long slot = 1; replicas.size() < expected(service); slot++) {
            if (!slots.containsKey(Long.toString(slot))) {
                replicas.add(new ListedContainer(service, slot, JsonView.EMPTY, JsonView.EMPTY, false));
            }
        }
        return replicas;
    }

    /** A service that was created stopped has no tasks, but Compose would have its containers. */
    private static long expected(JsonView service) {
        if (service.flag("Down")
                || !service.text("Spec", "Labels", SkepLabel.SCHEDULE.key()).isBlank()) {
            return 0;
        }
        return service.has("Spec", "Mode", "Replicated") ? service.number("Spec", "Mode", "Replicated", "Replicas") : 1;
    }

    /** The newest container that runs stands for a slot, or else the newest that has run. */
    private ListedContainer current(JsonView service, List<JsonView> slot) {
        JsonView newest = slot.getFirst();
        boolean continues = !service.flag("Stopped") && !DeployedService.hasEnded(newest);
        List<ListedContainer> all = slot.stream()
                .map(task -> of(service, task, continues && !task.equals(newest)))
                .toList();
        return all.stream()
                .filter(ListedContainer::hasProcess)
                .findFirst()
                .or(() -> all.stream()
                        .filter(each -> !each.state().equals("created") || DeployedService.hasFailed(each.task()))
                        .findFirst())
                .orElse(all.getFirst());
    }

    private ListedContainer of(JsonView service, JsonView task, boolean replaced) {
        JsonView summary =
                summaries.getOrDefault(task.text("Status", "ContainerStatus", "ContainerID"), JsonView.EMPTY);
        return new ListedContainer(service, task.number("Slot"), task, summary, replaced);
    }

    private static boolean isListed(JsonView task) {
        return !task.text("DesiredState").equals("remove")
                || DeployedService.state(task).matches("starting|running");
    }
}
