package io.skep.control.data.verdict;

import io.skep.control.data.bind.BindSources;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.model.Loop;
import io.skep.control.model.NodeVersions;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.DataRecord;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.StandbyCheck;
import io.skep.wire.StandbyDuty;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Stores in each node the services that it has to be ready to start, and records the bind sources that its checks have
 * found.
 *
 * <p>A plan reads all services, so changes are collected for a second, and none is made while no app wants a standby.
 */
public final class StandbyPlanner implements Loop {
    private static final Duration DELAY = Duration.ofSeconds(1);

    private final NodeVersions versions;
    private final Set<String> reportingNodes = new TreeSet<>();
    private Set<String> plannedServices = Set.of();
    private boolean inUse;
    private boolean stale;
    private @Nullable Instant wake;

    public StandbyPlanner(ClusterState state, NodeVersions versions) {
        this.versions = versions;
        stale = isWanted(state) || state.nodes().values().stream().anyMatch(node -> node.getStandbyDutiesCount() > 0);
    }

    private static boolean isWanted(ClusterState state) {
        return state.volumes().values().stream().anyMatch(ClusterApp::wantsCopy)
                || !ProtectedMounts.choices(state).isEmpty();
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Node> node = event.as(Kind.NODE);
        if (node != null) {
            stale |= Nodes.affectsPlacement(node) && (inUse || node.object().getStandbyDutiesCount() > 0);
            if (!checks(node.before()).equals(checks(node.after()))) {
                reportingNodes.add(node.id());
            }
            return;
        }
        stale |= switch (event.object()) {
            case VolumeRecord volume ->
                (inUse || ClusterApp.wantsCopy(volume))
                        && !roles(event.before()).equals(roles(event.after()));
            case Cluster cluster -> inUse || cluster.getStackProtectionsCount() > 0;
            // Any other task takes or frees resources.
            case Task task ->
                plannedServices.contains(task.getServiceId())
                        || (inUse && task.getSpec().getResources().hasReservations());
            case Service _, DataRecord _ -> inUse;
            default -> false;
        };
    }

    private static List<StandbyCheck> checks(@Nullable Node node) {
        return node == null ? List.of() : node.getDescription().getStandbyChecksList();
    }

    private static List<Object> roles(@Nullable Object object) {
        return object instanceof VolumeRecord volume
                ? List.of(volume.getNodeId(), ClusterApp.wantsCopy(volume), DutyPlan.standbyIds(volume))
                : List.of();
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        // Only when a report arrives, so that it cannot undo what a task has found since.
        for (String nodeId : reportingNodes) {
            checks(transaction.state().nodes().get(nodeId)).stream()
                    .flatMap(check -> check.getFoundPathsList().stream())
                    .forEach(path -> BindSources.found(transaction, nodeId, path));
        }
        reportingNodes.clear();
        if (wake != null && !wake.isAfter(now)) {
            wake = null;
            plan(transaction);
        } else if (stale && wake == null) {
            wake = now.plus(DELAY);
        }
        stale = false;
    }

    private void plan(Transaction transaction) {
        ClusterState state = transaction.state();
        DutyPlan plan = new DutyPlan(state);
        inUse = isWanted(state);
        plannedServices = plan.serviceIds();
        for (Node node : state.nodes().values()) {
            List<StandbyDuty> duties = plan.of(node);
            if (!duties.equals(node.getStandbyDutiesList())) {
                var _ = versions.put(
                        transaction,
                        node,
                        node.toBuilder()
                                .clearStandbyDuties()
                                .addAllStandbyDuties(duties)
                                .build());
            }
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return wake;
    }
}
