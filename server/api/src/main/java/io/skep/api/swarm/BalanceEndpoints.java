package io.skep.api.swarm;

import static io.skep.api.swarm.RotationEndpoints.word;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.control.balance.BalanceCommands;
import io.skep.control.balance.DrainPreview;
import io.skep.control.balance.DrainPreviewer;
import io.skep.control.balance.LossPreview;
import io.skep.control.balance.RebalancePlan;
import io.skep.control.balance.RebalancePlanner;
import io.skep.control.cluster.DownWorkerReaper;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodePolicy;
import io.skep.wire.NodeStatus;
import io.skep.wire.Rebalance;
import io.skep.wire.Service;
import io.skep.wire.UpdateBalance;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** {@code /skep/rebalance}, {@code /skep/node-policy} and the preview of a drain. A Skep extension. */
public final class BalanceEndpoints {
    private static final String REBALANCE = "/skep/rebalance";
    private static final String POLICY = "/skep/node-policy";

    private final ClusterProvider clusterProvider;

    public BalanceEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add("GET", REBALANCE, _ -> status(read()));
        router.add(
                "POST",
                REBALANCE,
                _ -> status(execute(UpdateBalance.newBuilder().setStart(true))));
        router.add(
                "DELETE",
                REBALANCE,
                _ -> status(execute(UpdateBalance.newBuilder().setCancel(true))));
        router.add("GET", REBALANCE + "/plan", _ -> plan(read()));
        router.add("GET", POLICY, _ -> policy(read()));
        router.add("POST", POLICY, this::updatePolicy);
        router.add("GET", "/skep/nodes/{id}/drain", this::previewDrain);
        router.add("GET", "/skep/loss-preview", this::previewLoss);
    }

    private ClusterState read() {
        return clusterProvider.cluster().read();
    }

    private ClusterState execute(UpdateBalance.Builder change) {
        clusterProvider.execute(command -> command.setUpdateBalance(change));
        return clusterProvider.cluster().localState();
    }

    private static Reply status(ClusterState state) {
        Rebalance run = Lookups.requireCluster(state).getRebalance();
        return Reply.json(JsonOut.object(out -> {
            out.text("State", word(run.getState()));
            if (run.hasStartedAt()) {
                out.time("StartedAt", run.getStartedAt());
            }
            out.flag("Automatic", run.getAutomatic());
            out.number("Moved", run.getMoved());
            Rebalance.TaskMove move = run.getCurrent();
            if (run.hasCurrent()) {
                out.object("Current", current -> {
                    current.text("TaskID", move.getTaskId());
                    current.text("Task", serviceName(state, move.getServiceId()) + "." + move.getSlot());
                    current.text("From", VolumeRecords.nodeName(state, move.getSourceId()));
                    current.text("To", VolumeRecords.nodeName(state, move.getTargetId()));
                });
            }
            out.array("Failures", run.getFailuresList(), (item, failure) -> {
                item.text("Service", serviceName(state, failure.getServiceId()));
                item.text("Error", failure.getError());
            });
        }));
    }

    private static String serviceName(ClusterState state, String id) {
        Service service = state.services().get(id);
        return service == null ? id : DisplayFormat.serviceName(service);
    }

    private static Reply plan(ClusterState state) {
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
        return Reply.json(JsonOut.object(out -> {
            out.array("Moves", plan.moves(), (item, move) -> {
                item.text("TaskID", move.task().getId());
                item.text("Task", DisplayFormat.name(move.task()));
                item.text("Service", serviceName(state, move.task().getServiceId()));
                item.text("From", VolumeRecords.nodeName(state, move.task().getNodeId()));
                item.text("To", VolumeRecords.nodeName(state, move.targetId()));
            });
            out.flag("Truncated", plan.truncated());
            out.flag("Unsettled", plan.unsettled());
            out.array("Skipped", plan.skipped().entrySet(), (item, skipped) -> {
                item.text("Service", skipped.getKey());
                item.text("Reason", skipped.getValue());
            });
            out.array("Nodes", nodes, (item, node) -> {
                item.text("Name", DisplayFormat.name(node));
                item.number("Before", plan.totals().getOrDefault(node.getId(), 0));
                item.number("After", after.getOrDefault(node.getId(), 0));
            });
        }));
    }

    /** Changes the fields that the request has. */
    private Reply updatePolicy(Call call) {
        JsonIn body = call.json();
        NodePolicy.Builder policy = Lookups.requireCluster(read()).getNodePolicy().toBuilder();
        if (body.has("AutoRebalance")) {
            policy.setAutoRebalance(body.flag("AutoRebalance"));
        }
        if (body.has("RebalanceDelay")) {
            policy.setRebalanceDelay(body.duration("RebalanceDelay"));
        }
        if (body.has("RemoveDownAfter")) {
            policy.setRemoveDownAfter(body.duration("RemoveDownAfter"));
            if (body.number("RemoveDownAfter") == 0) {
                policy.clearRemoveDownAfter();
            }
        }
        return policy(execute(UpdateBalance.newBuilder().setPolicy(policy)));
    }

    private static Reply policy(ClusterState state) {
        NodePolicy policy = Lookups.requireCluster(state).getNodePolicy();
        return Reply.json(JsonOut.object(out -> {
            out.flag("AutoRebalance", policy.getAutoRebalance());
            out.duration("RebalanceDelay", ProtoTimes.toProto(BalanceCommands.rebalanceDelay(policy)));
            out.duration("RemoveDownAfter", policy.getRemoveDownAfter());
            out.texts("KeptNodes", policy.hasRemoveDownAfter() ? DownWorkerReaper.kept(state) : List.of());
        }));
    }

    private Reply previewLoss(Call call) {
        ClusterState state = read();
        List<Node> nodes = call.query("node").isEmpty()
                ? state.nodes().values().stream()
                        .filter(node -> node.getStatus().getState() != NodeStatus.State.DOWN)
                        .sorted(Comparator.comparing(DisplayFormat::name))
                        .toList()
                : List.of(ObjectLookup.find(state, Kind.NODE, call.query("node")));
        return Reply.json(JsonOut.object(out -> {
            out.text("FloatingAddress", Lookups.requireCluster(state).getFloatingAddress());
            out.array("Nodes", nodes, (item, node) -> {
                LossPreview preview = LossPreview.of(state, node, Instant.now());
                item.text("Node", DisplayFormat.name(node));
                item.text("NodeID", node.getId());
                item.flag("KeepsQuorum", preview.keepsQuorum());
                item.flag("KeepsAddress", preview.keepsAddress());
                item.array("Services", preview.services(), (row, outcome) -> {
                    row.text("Service", outcome.service());
                    row.text("Outcome", word(outcome.outcome()));
                    row.text("Reason", outcome.reason());
                    row.text("Fix", outcome.fix());
                });
            });
        }));
    }

    private Reply previewDrain(Call call) {
        ClusterState state = read();
        Node node = ObjectLookup.find(state, Kind.NODE, call.path("id"));
        DrainPreview preview = DrainPreviewer.preview(state, node, Instant.now());
        return Reply.json(JsonOut.object(out -> {
            out.text("Node", DisplayFormat.name(node));
            out.array("Tasks", preview.tasks(), (item, outcome) -> {
                item.text("ID", outcome.task().getId());
                item.text("Name", DisplayFormat.name(outcome.task()));
                item.text("ServiceID", outcome.task().getServiceId());
                item.text("Service", serviceName(state, outcome.task().getServiceId()));
                item.text("Action", word(outcome.action()));
                item.text("To", VolumeRecords.nodeName(state, outcome.targetId()));
                item.text("Reason", outcome.reason());
            });
            out.array("Volumes", preview.data(), (item, outcome) -> {
                item.text("Name", outcome.data().name());
                item.text("Kind", word(outcome.data().kind()));
                item.flag("Moves", outcome.moves());
                item.text("To", VolumeRecords.nodeName(state, outcome.targetId()));
                item.text("Reason", outcome.reason());
                item.texts("Services", outcome.services());
            });
        }));
    }
}
