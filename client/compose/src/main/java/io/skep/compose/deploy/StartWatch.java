package io.skep.compose.deploy;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.stack.DeploymentProgress.PortConflict;
import io.skep.apitypes.stack.DeploymentProgress.ServiceState;
import io.skep.common.TaskErrors;
import io.skep.common.json.JsonView;
import io.skep.http.ApiRequest;
import io.skep.http.PollLoop;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Waits for as long as Compose would: until containers have started, or are healthy. That is before the leader's
 * verdict, and giving up stops nothing. Create it before the change, so that all its failures count.
 */
public final class StartWatch {
    static final PollLoop POLL = PollLoop.backingOff(Duration.ofMillis(2), 125);

    /** Compose first looks after this time, and so notices a container that exits at once. */
    private static final Duration RUNNING_MIN = Duration.ofMillis(500);

    /** Time for all nodes to try a port that one has found taken, and to try again if its user has just stopped. */
    private static final Duration PORT_CONFLICT_MAX = Duration.ofSeconds(3);

    private static final Set<Long> NOT_EXECUTABLE = Set.of(126L, 127L);

    /** Runs after each report, and throws if that no longer describes what is awaited. */
    @FunctionalInterface
    interface Guard {
        void check() throws IOException, InterruptedException;
    }

    private final StackApi api;
    private final String stack;
    private final InstantSource clock;
    private final @Nullable Duration timeout;
    private final ServiceWaiter waiter;
    private final Consumer<String> progress;
    private final String since;
    private final Map<String, Instant> runningSince = new HashMap<>();
    private final Map<String, Instant> portTakenSince = new HashMap<>();
    private @Nullable Instant deadline;
    private boolean outwaitsRetries;

    /** @param timeout if null, the wait ends when a health check has used up its retries */
    public StartWatch(
            StackApi api, String stack, @Nullable Duration timeout, InstantSource clock, Consumer<String> progress)
            throws IOException {
        this.api = api;
        this.stack = stack;
        this.clock = clock;
        this.timeout = timeout;
        this.progress = progress;
        this.waiter = new ServiceWaiter(
                api, stack, new StackDeployer.Waiting(true, false, StackDeployer.TIMEOUT_MAX, clock, progress));
        this.since = waiter.report(List.of()).since();
    }

    /** Returns when the watch was created, by the manager's clock. */
    public Instant since() {
        return Instant.parse(since);
    }

    /**
     * Waits until the services have started their containers.
     *
     * @param healthy those that must also be healthy, or have completed
     * @throws DeployFailedException if one does not get that far
     */
    public void await(Collection<String> services, Set<String> healthy) throws IOException, InterruptedException {
        await(services, healthy, () -> {});
    }

    void await(Collection<String> services, Set<String> healthy, Guard guard) throws IOException, InterruptedException {
        List<String> open = new ArrayList<>(services);
        PollLoop.OutageLimit outage = waiter.outageLimit();
        POLL.until(_ -> {
            List<ServiceState> states = open.isEmpty()
                    ? List.of()
                    : outage.attempt(() -> waiter.pollAll(open)).orElse(List.of());
            if (!states.isEmpty()) {
                guard.check();
            }
            for (ServiceState state : states) {
                if (hasLaunched(state)
                        && (healthy.contains(state.name()) ? isHealthy(state) : state.started())
                        && hasItsPorts(state)) {
                    open.remove(state.name());
                }
            }
            if (open.isEmpty()) {
                return Optional.of(true);
            }
            List<ServiceState> awaited =
                    states.stream().filter(state -> open.contains(state.name())).toList();
            if (awaited.stream().anyMatch(ServiceState::failed)) {
                throw new DeployFailedException(
                        "start", stack, waiter.failures(awaited, false), "nothing was rolled back");
            }
            checkLimits(open, healthy, outage);
            return Optional.empty();
        });
    }

    /** Fails, as Compose does, if another process keeps answering on a port. One node that serves it is enough. */
    private boolean hasItsPorts(ServiceState state) throws IOException {
        if (state.portConflicts().isEmpty()) {
            portTakenSince.remove(state.name());
            return true;
        }
        Instant taken = portTakenSince.computeIfAbsent(state.name(), _ -> clock.instant());
        if (taken.plus(PORT_CONFLICT_MAX).isAfter(clock.instant())) {
            return false;
        }
        for (PortConflict conflict : state.portConflicts()) {
            if (conflict.everywhere()) {
                throw new IOException("failed to start service " + state.name() + ": no node can serve port "
                        + conflict.port() + " (" + conflict.message()
                        + "); stop that process, and the running service gets the port; or publish another port");
            }
            progress.accept("WARNING: " + conflict.message() + "; other nodes serve the port");
        }
        return true;
    }

    /** Returns false while the last task has failed without running. Fails if its program cannot be executed. */
    private boolean hasLaunched(ServiceState state) throws IOException {
        if (state.ready() || state.failedTask().isEmpty()) {
            return true;
        }
        JsonView status = api.find("/tasks/" + state.failedTask()).at("Status");
        String error = status.text("Err");
        if (!status.text("State").equals("failed") || error.startsWith(TaskErrors.EXIT_PREFIX)) {
            return true;
        }
        if (NOT_EXECUTABLE.contains(status.number("ContainerStatus", "ExitCode"))) {
            throw new IOException("failed to start service " + state.name() + ": " + error);
        }
        return false;
    }

    private boolean isHealthy(ServiceState state) {
        if (!state.ready() && (!state.started() || !state.failedTask().isEmpty())) {
            runningSince.remove(state.name());
            return false;
        }
        Instant start = runningSince.computeIfAbsent(state.name(), _ -> clock.instant());
        return state.ready()
                && (state.problem().isEmpty() || start.plus(RUNNING_MIN).isBefore(clock.instant()));
    }

    PollLoop.OutageLimit outageLimit() {
        return waiter.outageLimit();
    }

    /** Fails if these services have taken too long. The timeout begins with the first call, after the pulls. */
    void checkLimits(List<String> awaited, Set<String> healthy, PollLoop.OutageLimit outage) throws IOException {
        if (deadline == null) {
            deadline = clock.instant().plus(Objects.requireNonNullElse(timeout, StackDeployer.TIMEOUT_MAX));
        }
        if (clock.instant().isAfter(deadline)) {
            throw new IOException("timed out waiting for " + String.join(", ", awaited)
                    + "; nothing was stopped, and the start continues in the cluster: see skep status");
        }
        List<String> checked = awaited.stream().filter(healthy::contains).toList();
        if (outwaitsRetries || checked.isEmpty()) {
            return;
        }
        String tasks = "/tasks"
                + ApiRequest.filters(Map.of(
                        "service", checked, "desired-state", List.of("running"), "_up-to-date", List.of("true")));
        for (JsonView task : outage.attempt(() -> api.list(tasks)).orElse(List.of())) {
            if (task.text("Status", "WaitingReason").equals(JsonEnums.name(WaitingReason.HEALTH_CHECK))) {
                String name = api.get("/services/" + task.text("ServiceID")).text("Spec", "Name");
                if (timeout != null) {
                    outwaitsRetries = true;
                    progress.accept(ComposeDeployer.differenceNote(
                            "the wait goes on until --wait-timeout, although " + name + " is unhealthy"));
                    return;
                }
                String id = task.text("ID");
                throw new DeployFailedException(
                        "start",
                        stack,
                        List.of(new DeployFailedException.Failure(
                                name, "unhealthy: " + task.text("Status", "Err"), false, null, id, waiter.log(id))),
                        "it keeps running, and its dependents start once it is healthy; --wait-timeout waits longer than its health check's retries");
            }
        }
    }
}
