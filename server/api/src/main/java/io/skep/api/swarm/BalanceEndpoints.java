package io.skep.api.swarm;

import io.skep.api.http.Router;
import io.skep.apitypes.balance.BalanceRoutes;
import io.skep.apitypes.balance.DrainForecast;
import io.skep.apitypes.balance.LossForecast;
import io.skep.apitypes.balance.NodePolicyStatus;
import io.skep.apitypes.balance.RebalanceDetails;
import io.skep.apitypes.balance.RebalanceForecast;
import io.skep.common.Times;
import io.skep.control.cluster.DownWorkerReaper;
import io.skep.control.data.verdict.LossPreview;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.service.balance.BalanceCommands;
import io.skep.control.service.balance.DrainPreview;
import io.skep.control.service.balance.DrainPreviewer;
import io.skep.control.service.balance.RebalancePlan;
import io.skep.control.service.balance.RebalancePlanner;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodePolicy;
import io.skep.wire.Rebalance;
import io.skep.wire.Service;
import io.skep.wire.UpdateBalance;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** {@code /skep/rebalance}, {@code /skep/node-policy} and the preview of a drain. A Skep extension. */
public final class BalanceEndpoints {
    private final ClusterProvider clusterProvider;

    public BalanceEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(BalanceRoutes.STATUS, _ -> status(read()));
        router.add(
                BalanceRoutes.START,
                _ -> status(execute(UpdateBalance.newBuilder().setStart(true))));
        router.add(
                BalanceRoutes.CANCEL,
                _ -> status(execute(UpdateBalance.newBuilder().setCancel(true))));
        router.add(BalanceRoutes.PLAN, _ -> plan(read()));
        router.add(BalanceRoutes.POLICY, _ -> policy(read()));
        router.add(BalanceRoutes.SET_POLICY, call -> updatePolicy(call.body()));
        router.add(BalanceRoutes.PREVIEW_DRAIN, call -> previewDrain(call.path("id")));
        router.add(BalanceRoutes.PREVIEW_LOSS, call -> previewLoss(call.query().node()));
    }

    private ClusterState read() {
        return clusterProvider.cluster().read();
    }

    private ClusterState execute(UpdateBalance.Builder change) {
        clusterProvider.execute(command -> command.setUpdateBalance(change));
        return clusterProvider.cluster().localState();
    }

    private static RebalanceDetails status(ClusterState state) {
        Rebalance run = Lookups.requireCluster(state).getRebalance();
        RebalanceDetails.State runState = switch (run.getState()) {
            case NONE -> RebalanceDetails.State.NONE;
            case RUNNING -> RebalanceDetails.State.RUNNING;
            case COMPLETED -> RebalanceDetails.State.COMPLETED;
            case CANCELLED -> RebalanceDetails.State.CANCELLED;
            case UNRECOGNIZED -> RebalanceDetails.State.UNKNOWN;
        };
        Rebalance.TaskMove move = run.getCurrent();
        return new RebalanceDetails(
                runState,
                run.hasStartedAt() ? Times.of(run.getStartedAt()) : null,
                run.getAutomatic(),
                run.getMoved(),
                run.hasCurrent()
                        ? new RebalanceDetails.Move(
                                move.getTaskId(),
                                serviceName(state, move.getServiceId()) + "." + move.getSlot(),
                                Nodes.name(state, move.getSourceId()),
                                Nodes.name(state, move.getTargetId()))
                        : null,
                run.getFailuresList().stream()
                        .map(failure -> new RebalanceDetails.Failure(
                                serviceName(state, failure.getServiceId()), failure.getError()))
                        .toList());
    }

    private static String serviceName(ClusterState state, String id) {
        Service service = state.services().get(id);
        return service == null ? id : DisplayFormat.serviceName(service);
    }

    private static RebalanceForecast plan(ClusterState state) {
        RebalancePlan plan = RebalancePlanner.plan(state, Set.of());
        Map<String, Integer> after = new HashMap<>(plan.totals());
        for (RebalancePlan.PlannedMove move : plan.moves()) {
            after.merge(move.task().getNodeId(), -1, Integer::sum);
            after.merge(move.targetId(), 1, Integer::sum);
        }
        List<Node> nodes = state.nodes().values().stream()
                .filter(Nodes::isAvailable)
                .sorted(Comparator.comparing(DisplayFormat::name))
                .toList();
        return new RebalanceForecast(
                plan.moves().stream()
                        .map(move -> new RebalanceForecast.Move(
                                move.task().getId(),
                                DisplayFormat.name(move.task()),
                                serviceName(state, move.task().getServiceId()),
                                Nodes.name(state, move.task().getNodeId()),
                                Nodes.name(state, move.targetId())))
                        .toList(),
                plan.truncated(),
                plan.unsettled(),
                plan.skipped().entrySet().stream()
                        .map(skipped -> new RebalanceForecast.Skipped(
                                skipped.getKey(),
                                skipped.getValue().text(),
                                skipped.getValue().code()))
                        .toList(),
                nodes.stream()
                        .map(node -> new RebalanceForecast.Node(
                                DisplayFormat.name(node),
                                plan.totals().getOrDefault(node.getId(), 0),
                                after.getOrDefault(node.getId(), 0)))
                        .toList());
    }

    /** Changes the fields that the request has. */
    private NodePolicyStatus updatePolicy(NodePolicyStatus.Change body) {
        NodePolicy.Builder policy = Lookups.requireCluster(read()).getNodePolicy().toBuilder();
        if (body.autoRebalance() != null) {
            policy.setAutoRebalance(body.autoRebalance());
        }
        if (body.rebalanceDelay() != null) {
            policy.setRebalanceDelay(ProtoTimes.toProto(Duration.ofNanos(body.rebalanceDelay())));
        }
        if (body.removeDownAfter() != null) {
            policy.setRemoveDownAfter(ProtoTimes.toProto(Duration.ofNanos(body.removeDownAfter())));
            if (body.removeDownAfter() == 0) {
                policy.clearRemoveDownAfter();
            }
        }
        return policy(execute(UpdateBalance.newBuilder().setPolicy(policy)));
    }

    private static NodePolicyStatus policy(ClusterState state) {
        NodePolicy policy = Lookups.requireCluster(state).getNodePolicy();
        return new NodePolicyStatus(
                policy.getAutoRebalance(),
                BalanceCommands.rebalanceDelay(policy).toNanos(),
                ProtoTimes.duration(policy.getRemoveDownAfter()).toNanos(),
                policy.hasRemoveDownAfter() ? DownWorkerReaper.kept(state) : List.of());
    }

    private LossForecast previewLoss(String reference) {
        ClusterState state = read();
        List<Node> nodes = reference.isEmpty()
                ? state.nodes().values().stream()
                        .filter(node -> !Nodes.isDown(node))
                        .sorted(Comparator.comparing(DisplayFormat::name))
                        .toList()
                : List.of(ObjectLookup.find(state, Kind.NODE, reference));
        return new LossForecast(
                Lookups.requireCluster(state).getFloatingAddress(),
                nodes.stream()
                        .map(node -> LossPreview.of(
                                state, node, clusterProvider.cluster().now()))
                        .toList());
    }

    private DrainForecast previewDrain(String reference) {
        ClusterState state = read();
        Node node = ObjectLookup.find(state, Kind.NODE, reference);
        DrainPreview preview = DrainPreviewer.preview(state, node, Instant.now());
        return new DrainForecast(
                DisplayFormat.name(node),
                preview.tasks().stream().map(task -> describeTask(state, task)).toList(),
                preview.data().stream().map(data -> describeData(state, data)).toList(),
                preview.warnings());
    }

    private static DrainForecast.Task describeTask(ClusterState state, DrainPreview.TaskOutcome outcome) {
        DrainForecast.Action action = switch (outcome.action()) {
            case START_FIRST -> DrainForecast.Action.START_FIRST;
            case STOP_FIRST -> DrainForecast.Action.STOP_FIRST;
            case WITH_VOLUMES -> DrainForecast.Action.WITH_VOLUMES;
            case STOP -> DrainForecast.Action.STOP;
            case PENDING -> DrainForecast.Action.PENDING;
        };
        return new DrainForecast.Task(
                outcome.task().getId(),
                DisplayFormat.name(outcome.task()),
                outcome.task().getServiceId(),
                serviceName(state, outcome.task().getServiceId()),
                action,
                Nodes.name(state, outcome.targetId()),
                outcome.reason());
    }

    private static DrainForecast.Volume describeData(ClusterState state, DrainPreview.DataOutcome outcome) {
        DrainForecast.Kind kind = switch (outcome.data().kind()) {
            case PINNED -> DrainForecast.Kind.PINNED;
            case SHARED -> DrainForecast.Kind.SHARED;
            case LOCAL -> DrainForecast.Kind.LOCAL;
            case HOST -> DrainForecast.Kind.BIND;
            case REMOTE -> DrainForecast.Kind.REMOTE;
        };
        return new DrainForecast.Volume(
                outcome.data().name(),
                kind,
                outcome.moves(),
                Nodes.name(state, outcome.targetId()),
                outcome.reason(),
                List.copyOf(outcome.services()));
    }
}
