package io.skep.compose.deploy;

import io.skep.apitypes.finding.TaskEnd;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * A service of a stack with its tasks, at one moment.
 *
 * @param tasks oldest first
 * @param upToDate the IDs of the tasks that match their service's spec
 */
public record DeployedService(JsonView service, List<JsonView> tasks, Set<String> upToDate) {
    private static final Set<String> ENDED = Set.of("complete", "shutdown", "failed", "rejected", "remove", "orphaned");

    /** Returns the services of a stack by name. */
    public static Map<String, DeployedService> list(StackApi api, String stack) throws IOException {
        List<String> label = List.of(StackLabels.NAMESPACE + "=" + stack);
        List<JsonView> services = api.list("services", stack);
        Map<String, List<JsonView>> tasks = api.list("tasks", stack).stream()
                .sorted(Comparator.comparing((JsonView task) -> Instant.parse(task.text("CreatedAt")))
                        .thenComparing(task -> !hasEnded(task)))
                .collect(Collectors.groupingBy(task -> task.text("ServiceID")));
        Set<String> upToDate = api
                .get("/tasks" + ApiRequest.filters(Map.of("label", label, "_up-to-date", List.of("true"))))
                .list()
                .stream()
                .map(task -> task.text("ID"))
                .collect(Collectors.toSet());
        Map<String, DeployedService> byName = new LinkedHashMap<>();
        for (JsonView service : services) {
            byName.put(
                    service.text("Spec", "Name"),
                    new DeployedService(service, tasks.getOrDefault(service.text("ID"), List.of()), upToDate));
        }
        return byName;
    }

    public static String state(JsonView task) {
        return task.text("Status", "State");
    }

    public static boolean hasEnded(JsonView task) {
        return ENDED.contains(state(task));
    }

    public static boolean hasFailed(JsonView task) {
        return state(task).equals("failed") || state(task).equals("rejected");
    }

    public JsonView spec() {
        return service.at("Spec");
    }

    /** Returns {@code Replicated}, {@code Global}, {@code ReplicatedJob} or {@code GlobalJob}. */
    public static String mode(JsonView spec) {
        return String.join("", spec.fields("Mode").keySet());
    }

    public boolean isJob() {
        return mode(spec()).endsWith("Job");
    }

    public boolean isScheduled() {
        return !spec().text("Labels", SkepLabel.SCHEDULE.key()).isBlank();
    }

    /** Returns the state to display for a service without tasks. */
    public String idleState() {
        if (service.flag("Stopped")) {
            return service.flag("Down") ? "down" : "stopped";
        }
        boolean suspended =
                mode(spec()).equals("ReplicatedJob") && spec().number("Mode", "ReplicatedJob", "TotalCompletions") == 0;
        return !isScheduled() ? "no tasks" : suspended ? "suspended" : "scheduled";
    }

    /** Whether its health check keeps it from running, or it is restarted after exiting with 0 for lack of a policy. */
    boolean needsComposeBehaviour() {
        boolean unhealthy = newestTasks().stream().anyMatch(task -> !state(task).matches("running|complete"))
                && tasks.stream()
                        .anyMatch(task -> state(task).equals("starting")
                                || TaskEnd.of(task.text("Status", "EndReason"), "", task.text("Status", "Err"))
                                        .reason()
                                        .isUnhealthy());
        boolean repeats = !spec().at(SpecEdits.TASK).has("RestartPolicy")
                && tasks.stream().anyMatch(task -> state(task).equals("complete"));
        return !isJob() && (unhealthy || repeats);
    }

    public String updateState() {
        return service.text("UpdateStatus", "State");
    }

    String slot(JsonView task) {
        return mode(spec()).startsWith("Global") ? task.text("NodeID") : String.valueOf(task.number("Slot"));
    }

    /** Returns the newest task of each slot or node, and for a job only those of its last run. */
    public List<JsonView> newestTasks() {
        Map<String, JsonView> newest = new HashMap<>();
        for (JsonView task : tasks) {
            if (!task.text("DesiredState").equals("remove")
                    && task.number("JobIteration", "Index") == service.number("JobStatus", "JobIteration", "Index")) {
                newest.put(slot(task), task);
            }
        }
        return List.copyOf(newest.values());
    }

    /** Whether a task has failed and the restart policy will not replace it. */
    public boolean hasGivenUp() {
        JsonView policy = spec().at(SpecEdits.TASK, "RestartPolicy");
        return !isScheduled()
                && (policy.text("Condition").equals("none") || policy.number("MaxAttempts") > 0)
                && newestTasks().stream().anyMatch(task -> hasFailed(task) && upToDate.contains(task.text("ID")));
    }
}
