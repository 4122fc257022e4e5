package io.skep.compose.deploy;

import io.skep.apitypes.stack.DeploymentProgress;
import io.skep.apitypes.stack.DeploymentProgress.ServiceState;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.status.Explanation;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.compose.deploy.DeployFailedException.Failure;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Prints the status of a stack's services as a manager reports it, and collects the evidence of their failures. */
final class ServiceWaiter {
    static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration UNREACHABLE_MAX = Duration.ofSeconds(60);

    private static final int EXPLAINED_MAX = 10;

    private final StackApi api;
    private final StackDeployer.Waiting waiting;
    private final String stack;
    private final Instant deadline;
    private final AwaitedLogs logs;
    private final Map<String, String> statuses = new HashMap<>();
    private String since = "";

    /** The timeout applies to all waits together. */
    ServiceWaiter(StackApi api, String stack, StackDeployer.Waiting waiting) {
        this.api = api;
        this.waiting = waiting;
        this.stack = stack;
        this.logs = new AwaitedLogs(api, waiting);
        this.deadline = waiting.clock().instant().plus(waiting.timeout());
    }

    /** Returns a limit for the requests of one wait. */
    PollLoop.OutageLimit outageLimit() {
        return new PollLoop.OutageLimit(
                waiting.clock(),
                UNREACHABLE_MAX,
                cause ->
                        "failed to follow the deployment: " + cause + "; it continues in the cluster, see skep status");
    }

    /** Makes the failures of tasks count from a time of the managers' clock, rather than from the first report. */
    void countFrom(Instant time) {
        since = time.toString();
    }

    DeploymentProgress report(List<String> names) throws IOException {
        DeploymentProgress report = api.call(DeploymentRoutes.PROGRESS
                .at(stack)
                .withQuery(new DeploymentProgress.Query(since, String.join(",", names))));
        since = report.since();
        return report;
    }

    /** Prints the statuses that have changed, and returns the services that are not healthy. */
    List<ServiceState> poll(List<String> names) throws IOException {
        return unhealthy(pollAll(names));
    }

    List<ServiceState> pollAll(List<String> names) throws IOException {
        List<ServiceState> services = report(names).services();
        for (ServiceState service : services) {
            String status = service.status();
            if (!status.equals(statuses.put(service.name(), status))) {
                waiting.status().accept(service.name() + ": " + status);
            }
        }
        logs.print(() -> unhealthy(services));
        return services;
    }

    /** Prints the logs of the stack's services that are not healthy, without their statuses. */
    void printLogs() {
        logs.print(() -> unhealthy(report(List.of()).services()));
    }

    private static List<ServiceState> unhealthy(List<ServiceState> services) {
        return services.stream().filter(service -> !service.problem().isEmpty()).toList();
    }

    /** Waits until the named services are healthy, and returns an empty list, or else those that did not come up. */
    List<Failure> await(List<String> names) throws IOException, InterruptedException {
        PollLoop.OutageLimit outage = outageLimit();
        return names.isEmpty()
                ? List.of()
                : PollLoop.every(POLL_INTERVAL)
                        .until(_ -> outage.attempt(() -> poll(names)).flatMap(this::outcome));
    }

    private Optional<List<Failure>> outcome(List<ServiceState> unhealthy) {
        if (unhealthy.isEmpty() || unhealthy.stream().anyMatch(service -> service.failed())) {
            return Optional.of(failures(unhealthy, false));
        }
        return waiting.clock().instant().isAfter(deadline) ? Optional.of(failures(unhealthy, true)) : Optional.empty();
    }

    /** Explains the services that have failed or wait for one that has. After a timeout, that is all of them. */
    List<Failure> failures(List<ServiceState> unhealthy, boolean timedOut) {
        List<Failure> failures = new ArrayList<>();
        boolean allBlocked = timedOut && unhealthy.stream().allMatch(service -> service.blocked());
        for (ServiceState service : unhealthy) {
            String name = service.name();
            String task = service.failedTask();
            boolean blocked = service.blocked() && !service.failed() && !allBlocked;
            if (timedOut || blocked || service.failed() || !task.isEmpty()) {
                boolean explain = !blocked
                        && failures.stream().filter(each -> !each.blocked()).count() < EXPLAINED_MAX;
                failures.add(new Failure(
                        name,
                        (timedOut ? "timed out: " : "") + cause(service.problem()),
                        blocked,
                        explain ? why(name) : null,
                        task,
                        explain ? log(task) : List.of()));
            }
        }
        return failures;
    }

    /** Rewords a problem to follow "did not come up". */
    static String cause(String problem) {
        return problem.replaceFirst("^(failed|did not start): ", "");
    }

    @Nullable
    Explanation why(String service) {
        try {
            return api.call(StatusRoutes.WHY.at(service).withQuery(new Explanation.Query("service")));
        } catch (IOException e) {
            return null;
        }
    }

    List<String> log(String taskId) {
        return new TaskLogReader(api).startAndEnd(taskId);
    }
}
