package io.skep.control.balance;

import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.scheduler.TrialPlacement;
import io.skep.control.volume.DataArchitecture;
import io.skep.control.volume.MountData;
import io.skep.control.volume.Replicas;
import io.skep.control.volume.VolumePlacement;
import io.skep.control.volume.VolumeRecords;
import io.skep.control.volume.replica.ReplicaStatus;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.NodeStatus;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What the sudden loss of one node would do. Backs {@code skep node preview-loss}.
 *
 * @param keepsQuorum whether enough managers would be left to replace its tasks
 * @param keepsAddress whether a manager would be left to hold the floating address, which needs no quorum
 * @param services those with tasks or standby replicas on the node, and its Compose projects, the worst outcome first
 */
public record LossPreview(boolean keepsQuorum, boolean keepsAddress, List<ServiceOutcome> services) {
    /** The worst first. */
    public enum Outcome {
        WAITS,
        RETURNS_WITHOUT_DATA,
        RETURNS,
        STAYS_UP
    }

    /**
     * What the loss of a node does to one service.
     *
     * @param fix how to get a better outcome; may be empty
     */
    public record ServiceOutcome(String service, Outcome outcome, String reason, String fix) {}

    public static LossPreview of(ClusterState state, Node node, Instant now) {
        List<Node> managers = state.nodes().values().stream()
                .filter(each -> each.getRole() == NodeRole.MANAGER)
                .toList();
        List<Node> left = managers.stream()
                .filter(each ->
                        !each.getId().equals(node.getId()) && each.getStatus().getState() == NodeStatus.State.READY)
                .toList();
        boolean quorum = left.size() > managers.size() / 2;
        boolean address = !Lookups.requireCluster(state).getFloatingAddress().isEmpty()
                && left.stream()
                        .anyMatch(each -> each.getSpec().getAvailability() != NodeSpec.Availability.DRAIN
                                && Nodes.withoutExecutor(each).isEmpty());
        List<ServiceOutcome> outcomes = new ArrayList<>();
        List<Task> tasks = TrialPlacement.tasksOn(state, node.getId());
        TrialPlacement placement = afterFailover(state, node, now);
        placement.replace(tasks);
        tasks.forEach(task -> outcomes.add(outcome(state, task, placement.result(task), quorum)));
        for (VolumeRecord volume : state.volumes().values()) {
            if (Replicas.pair(volume).getStandbyId().equals(node.getId())) {
                VolumeRecords.activeTasks(state, volume.getName())
                        .forEach(task -> outcomes.add(withoutStandby(task, volume, quorum)));
            }
        }
        for (String project : node.getDescription().getComposeProjectsList()) {
            outcomes.add(new ServiceOutcome(
                    project,
                    Outcome.WAITS,
                    "Docker Compose runs this project only on this node",
                    "make it a stack with skep compose"));
        }
        Set<String> listed = new HashSet<>();
        outcomes.sort(Comparator.comparing(ServiceOutcome::outcome).thenComparing(ServiceOutcome::service));
        outcomes.removeIf(outcome -> !listed.add(outcome.service()));
        return new LossPreview(quorum, address, List.copyOf(outcomes));
    }

    private static TrialPlacement afterFailover(ClusterState state, Node node, Instant now) {
        Transaction trial = new Transaction(state, now);
        trial.put(
                Kind.NODE,
                node.toBuilder()
                        .setStatus(node.getStatus().toBuilder().setState(NodeStatus.State.DOWN))
                        .build());
        TrialPlacement placement = new TrialPlacement(trial, now);
        for (VolumeRecord volume : state.volumes().values()) {
            if (volume.getNodeId().equals(node.getId()) && waitsFor(state, "", volume) == null) {
                placement.handOver(volume, Replicas.pair(volume).getStandbyId());
            }
        }
        return placement;
    }

    private static ServiceOutcome withoutStandby(Task task, VolumeRecord volume, boolean quorum) {
        String service = task.getServiceAnnotations().getName();
        String subject = "volume " + volume.getName() + " loses its standby";
        if (!Replicas.isInSync(volume) || Replicas.pair(volume).getManual()) {
            return new ServiceOutcome(service, Outcome.STAYS_UP, subject, "");
        }
        return quorum
                ? new ServiceOutcome(service, Outcome.STAYS_UP, subject + "; writes stall for some seconds", "")
                : new ServiceOutcome(
                        service,
                        Outcome.WAITS,
                        subject + ", and writes stall without a quorum",
                        "bring back the managers that are down");
    }

    private static ServiceOutcome outcome(ClusterState state, Task task, TrialPlacement.Result next, boolean quorum) {
        String service = task.getServiceAnnotations().getName();
        long others = state.tasksOfService(task.getServiceId()).stream()
                .filter(other ->
                        TaskStates.isServing(other) && !other.getNodeId().equals(task.getNodeId()))
                .count();
        List<VolumeRecord> volumes = VolumePlacement.of(state, task).volumes().stream()
                .filter(volume -> volume.getKind() == VolumeRecord.Kind.PINNED)
                .toList();
        if (others > 0 && volumes.isEmpty()) {
            return new ServiceOutcome(
                    service,
                    Outcome.STAYS_UP,
                    others + (others == 1 ? " task runs" : " tasks run") + " on other nodes",
                    "");
        }
        for (VolumeRecord volume : volumes) {
            ServiceOutcome waiting = waitsFor(state, service, volume);
            if (waiting != null) {
                return waiting;
            }
        }
        if (!quorum) {
            return new ServiceOutcome(service, Outcome.WAITS, "the cluster would have no quorum", "run three managers");
        } else if (next.nodeId().isEmpty()) {
            // A standby is chosen for one group of volumes, and may lack the resources for several at once.
            String fix = volumes.isEmpty() || task.getSlot() == 0
                    ? ""
                    : "free resources on "
                            + VolumeRecords.nodeName(
                                    state, Replicas.pair(volumes.getFirst()).getStandbyId());
            return new ServiceOutcome(service, Outcome.WAITS, next.reason(), fix);
        }
        String target = "on " + VolumeRecords.nodeName(state, next.nodeId());
        List<MountData.Storage> left = MountData.leftBehind(state, task);
        String risk = DataArchitecture.warning(state, task.getNodeId(), next.nodeId());
        if (!left.isEmpty()) {
            return new ServiceOutcome(
                    service,
                    Outcome.RETURNS_WITHOUT_DATA,
                    target + ", but " + left.getFirst().name() + " stays behind",
                    "keep the data in a replicated volume");
        } else if (risk != null && MountData.takesDataAlong(state, task)) {
            return new ServiceOutcome(
                    service, Outcome.RETURNS, target + "; " + risk, "constrain the service to one architecture");
        }
        return volumes.isEmpty()
                ? new ServiceOutcome(service, Outcome.RETURNS, target, "a second replica keeps it up")
                : new ServiceOutcome(service, Outcome.RETURNS, target + ", with its data", "");
    }

    private static @Nullable ServiceOutcome waitsFor(ClusterState state, String service, VolumeRecord volume) {
        String subject = "volume " + volume.getName();
        if (!Replicas.isReplicated(volume)) {
            return new ServiceOutcome(
                    service,
                    Outcome.WAITS,
                    subject + " is only on this node",
                    volume.getHostPath().isEmpty()
                            ? "skep volume replicate " + volume.getName()
                            : "keep the data in a replicated volume");
        } else if (!Replicas.isInSync(volume)) {
            return new ServiceOutcome(
                    service, Outcome.WAITS, subject + ": " + ReplicaStatus.describe(state, volume), "");
        }
        String obstacle = Replicas.pair(volume).getObstacle();
        return obstacle.isEmpty() ? null : new ServiceOutcome(service, Outcome.WAITS, subject + ": " + obstacle, "");
    }
}
