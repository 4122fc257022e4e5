package io.skep.control.service.dependency;

import io.skep.control.model.ExpectedPorts;
import io.skep.control.model.HealthChecks;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Tells whether the dependencies of a service are still starting during a deployment. Without a health check, a
 * database counts as started long before it listens, and its clients exit until then.
 */
public final class DependencyStartup {
    /** For a service that has never been observed, and so may never open a port. */
    private static final Duration FIRST_START_MAX = Duration.ofMinutes(2);

    private DependencyStartup() {}

    /** Returns the services that a service needs, directly or through others. */
    public static Collection<Service> needed(ClusterState state, Service service) {
        Map<String, Service> needed = new LinkedHashMap<>();
        ArrayDeque<Service> open = new ArrayDeque<>(List.of(service));
        while (!open.isEmpty()) {
            for (Service next : direct(state, open.remove())) {
                if (!next.getId().equals(service.getId()) && needed.putIfAbsent(next.getId(), next) == null) {
                    open.add(next);
                }
            }
        }
        return needed.values();
    }

    public static List<Service> direct(ClusterState state, Service service) {
        return Stream.concat(Dependency.of(service).stream(), Dependency.onProvider(service.getSpec()).stream())
                .flatMap(dependency -> Stream.ofNullable(state.services().byName(dependency.service())))
                .toList();
    }

    /** Returns when the last of a service's dependencies became ready, or {@link Instant#MAX} while one is starting. */
    public static Instant readyAt(ClusterState state, StackUpdate update, Service service, Instant now) {
        return needed(state, service).stream()
                .filter(needed -> !TaskStates.isJob(needed))
                .flatMap(needed -> {
                    ExpectedPorts ports = new ExpectedPorts(state, update, needed, now);
                    // One replica is enough.
                    return state.tasksOfService(needed.getId()).stream()
                            .filter(TaskStates::isDesired)
                            .map(task -> !TaskStates.isServing(task)
                                            || (!sharesSockets(service, needed) && isOpening(task, ports, now))
                                    ? Instant.MAX
                                    : ExpectedPorts.openedAt(task))
                            .min(Comparator.naturalOrder())
                            .stream();
                })
                .max(Comparator.naturalOrder())
                .orElse(Instant.MIN);
    }

    private static boolean isOpening(Task task, ExpectedPorts ports, Instant now) {
        if (!ports.isEmpty()) {
            return !ports.areOpen(task);
        }
        return !ports.isKnown()
                && !HealthChecks.isDeclared(task.getSpec())
                && ports.listensNowhere(task)
                && now.isBefore(TaskStates.statusTime(task)
                        .plus(FIRST_START_MAX)
                        .plus(HealthChecks.startPeriod(task.getSpec())));
    }

    /** The sockets of a provider include those of its companions, so these must not wait for them. */
    private static boolean sharesSockets(Service service, Service needed) {
        return NetworkModes.providerName(service.getSpec().getTask())
                .equalsIgnoreCase(DisplayFormat.serviceName(needed));
    }

    /** Returns whether a task has exited while its stack is being deployed and a dependency was starting. */
    public static boolean excuses(ClusterState state, Service service, Task exited, Instant now) {
        StackUpdate update = StackUpdates.active(state, service);
        return update != null
                && exited.getStatus().getState() != TaskState.REJECTED
                && TaskStates.statusTime(exited).isBefore(readyAt(state, update, service, now));
    }

    /**
     * Returns whether a service must not start yet, although a task of its dependency runs. During a deployment, one
     * that may not be restarted waits until that task listens.
     */
    public static boolean mustAwait(ClusterState state, Service service, Task running, Instant now) {
        RestartPolicy restart = service.getSpec().getTask().getRestart();
        boolean limited = service.getSpec().getTask().hasRestart()
                && (restart.getCondition() == RestartPolicy.RestartCondition.NONE || restart.getMaxAttempts() > 0);
        StackUpdate update = limited ? StackUpdates.active(state, service) : null;
        Service needed = state.services().get(running.getServiceId());
        if (update == null || needed == null || sharesSockets(service, needed) || !TaskStates.isServing(running)) {
            return false;
        }
        ExpectedPorts ports = new ExpectedPorts(state, update, needed, now);
        // A port that only the proxy expects may open after the service has run, as after a migration.
        return ports.isKnown() && ports.listensNowhere(running) && !ports.areOpen(running);
    }
}
