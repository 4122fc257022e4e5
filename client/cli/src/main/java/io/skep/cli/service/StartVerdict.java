package io.skep.cli.service;

import io.skep.apitypes.stack.DeploymentProgress;
import io.skep.apitypes.stack.DeploymentProgress.ProblemCode;
import io.skep.apitypes.stack.DeploymentProgress.ServiceState;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.cli.engine.ApiObjects;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Waits until services that were started again have the verdict that a deployment needs: a task without a health check
 * must also stay up. Only a service that has begun to fail is an error, because the change itself is complete.
 */
public final class StartVerdict {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration TIMEOUT = Duration.ofMinutes(1);
    /** The scheduler's reason may be from before the change. If it lasts, the task is unlikely to start soon. */
    private static final Duration UNSCHEDULABLE_TIMEOUT = Duration.ofSeconds(5);

    /** A service has failed since its start. */
    public static final class FailedException extends IOException {
        private static final long serialVersionUID = 1L;

        private FailedException(ServiceState service) {
            super("service " + service.name() + " " + service.problem() + seeWhy(service.name()));
        }
    }

    /**
     * A service whose tasks count from a time of the managers' clock.
     *
     * @param wasFailing whether its last task before that time had failed too
     */
    private record Judged(String name, String stack, String since, boolean wasFailing) {}

    private final ApiClient api;
    private final InstantSource clock;

    public StartVerdict(ApiClient api, InstantSource clock) {
        this.api = api;
        this.clock = clock;
    }

    /** Returns a warning for each service that is still pending after a minute, or that keeps failing as before. */
    public List<String> await(Collection<String> services) throws IOException, InterruptedException {
        List<Judged> judged = new ArrayList<>();
        for (String name : services) {
            Stream.ofNullable(judged(name)).forEach(judged::add);
        }
        Map<String, String> settled = new TreeMap<>();
        Instant start = clock.instant();
        return PollLoop.every(POLL_INTERVAL).until(_ -> {
            Map<String, String> pending = new TreeMap<>();
            for (Judged service : List.copyOf(judged)) {
                ServiceState state = state(service);
                if (state == null || state.problem().isEmpty()) {
                    judged.remove(service);
                } else if (!state.failed() || state.problemCode() != ProblemCode.TASK_FAILED) {
                    pending.put(state.name(), "service " + state.name() + " " + state.problem() + seeWhy(state.name()));
                } else if (service.wasFailing()) {
                    judged.remove(service);
                    settled.put(state.name(), String.valueOf(new FailedException(state).getMessage()));
                } else {
                    throw new FailedException(state);
                }
            }
            Map<String, JsonView> waiting = waitingTasks(services);
            waiting.keySet().removeAll(settled.keySet());
            boolean stuck = !waiting.isEmpty()
                    && waiting.keySet().containsAll(pending.keySet())
                    && waiting.values().stream().allMatch(StartVerdict::isUnschedulable);
            waiting.forEach((service, task) -> pending.put(service, warning(service, task)));
            if (!pending.isEmpty() && !clock.instant().isAfter(start.plus(stuck ? UNSCHEDULABLE_TIMEOUT : TIMEOUT))) {
                return Optional.empty();
            }
            pending.putAll(settled);
            return Optional.of(List.copyOf(pending.values()));
        });
    }

    /** Returns null for a job, and for a service that is to have no task. */
    private @Nullable Judged judged(String name) throws IOException {
        JsonView service = api.find(ApiObjects.path("service", name));
        if (service.value() == null || service.has("JobStatus")) {
            return null;
        }
        List<JsonView> tasks = TaskProgress.tasks(api, "service", name);
        String since = tasks.reversed().stream()
                .filter(task -> task.text("DesiredState").matches("ready|running"))
                .map(task -> task.text("CreatedAt"))
                .findFirst()
                .orElse("");
        if (since.isEmpty()) {
            return null;
        }
        boolean wasFailing = tasks.reversed().stream()
                .filter(task -> Instant.parse(task.text("CreatedAt")).isBefore(Instant.parse(since)))
                .limit(1)
                .anyMatch(TaskProgress::hasFailed);
        String stack = service.text("Spec", "Labels", StackLabels.NAMESPACE);
        return new Judged(name, StackLabels.deployedAs(stack, name), since, wasFailing);
    }

    /** Returns null if the service is gone, or a deployment has yet to change it. */
    private @Nullable ServiceState state(Judged service) throws IOException {
        DeploymentProgress progress = api.find(DeploymentRoutes.PROGRESS
                .at(service.stack())
                .withQuery(new DeploymentProgress.Query(service.since(), service.name())));
        return progress == null || progress.services().isEmpty()
                ? null
                : progress.services().getFirst();
    }

    /** Returns a task of each service that should run and does not. The leader creates it when it stops the old one. */
    private Map<String, JsonView> waitingTasks(Collection<String> services) throws IOException {
        Map<String, JsonView> waiting = new TreeMap<>();
        for (String service : services) {
            String filters = ApiRequest.filters(
                    Map.of("service", List.of(service), "desired-state", List.of("ready", "running")));
            api.find("/tasks" + filters).list().stream()
                    .filter(task -> !TaskProgress.state(task).matches("running|complete"))
                    .min(Comparator.comparing(StartVerdict::isUnschedulable))
                    .ifPresent(task -> waiting.put(service, task));
        }
        return waiting;
    }

    private static boolean isUnschedulable(JsonView task) {
        return TaskProgress.state(task).equals("pending")
                && !task.text("Status", "Err").isEmpty();
    }

    private static String warning(String service, JsonView task) {
        String error = task.text("Status", "Err");
        return "a task of service " + service + " is not running yet, but " + TaskProgress.state(task)
                + (error.isEmpty() ? "" : " (" + error + ")") + seeWhy(service);
    }

    private static String seeWhy(String service) {
        return "; see: skep why " + ShellWords.quote(service);
    }
}
