package io.skep.api.swarm;

import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.stack.DeploymentProgress;
import io.skep.apitypes.stack.DeploymentProgress.ServiceState;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.control.deployment.update.StackProgress;
import io.skep.control.model.StackUpdates;
import io.skep.control.status.explain.UnservedPorts;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;

/** {@code GET /skep/stacks/{name}/progress}: how far the services of a stack are from being healthy. */
public final class StackProgressEndpoints {
    private final ClusterProvider clusterProvider;
    private final Supplier<ClusterState> wholeState;

    /** @param wholeState includes the nodes that the caller cannot see, on which its services may run */
    public StackProgressEndpoints(ClusterProvider clusterProvider, Supplier<ClusterState> wholeState) {
        this.clusterProvider = clusterProvider;
        this.wholeState = wholeState;
    }

    public void addTo(Router router) {
        router.add(DeploymentRoutes.PROGRESS, call -> progress(call.path("name"), call.query()));
    }

    private DeploymentProgress progress(String stack, DeploymentProgress.Query query) {
        Set<String> names = Set.copyOf(Arrays.asList(query.services().split(",", -1)));
        ClusterState visible = clusterProvider.cluster().read();
        ClusterState state = wholeState.get();
        Instant now = Instant.now();
        Instant since = query.since().isEmpty() ? now : time(query.since());
        List<Service> services = StackUpdates.services(visible, stack).stream()
                .filter(service -> query.services().isEmpty() || names.contains(DisplayFormat.serviceName(service)))
                .map(service -> state.services().get(service.getId()))
                .filter(Objects::nonNull)
                .toList();
        StackUpdate active = StackUpdates.active(visible, stack);
        return new DeploymentProgress(
                since.toString(),
                active == null ? "" : active.getId(),
                StackProgress.of(state, stack, services, since, now).stream()
                        .map(entry -> new ServiceState(
                                entry.name(),
                                entry.status(),
                                entry.problem(),
                                entry.problemCode(),
                                entry.failed(),
                                entry.blocked(),
                                entry.failedTaskId(),
                                entry.started(),
                                entry.ready(),
                                UnservedPorts.conflicts(
                                        state,
                                        visible,
                                        Objects.requireNonNull(state.services().byName(entry.name())))))
                        .toList());
    }

    private static Instant time(String text) {
        try {
            Instant time = Instant.parse(text);
            if (!time.isBefore(Instant.EPOCH) && time.getEpochSecond() < 1L << 34) {
                return time;
            }
        } catch (DateTimeParseException _) {
            // Reported below.
        }
        throw new ApiException(400, "invalid value for since: expected a time such as 2027-01-04T03:15:02Z");
    }
}
