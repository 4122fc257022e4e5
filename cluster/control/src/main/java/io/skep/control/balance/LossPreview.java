package io.skep.control.balance;

import io.skep.control.balance.DrainPreview.TaskOutcome;
import io.skep.control.model.TaskStates;
import io.skep.control.volume.ReplicaStatus;
import io.skep.control.volume.Replicas;
import io.skep.control.volume.VolumePlacement;
import io.skep.control.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the sudden loss of one node would do. Backs {@code skep node preview-loss}.
 *
 * @param keepsQuorum whether enough managers would be left to replace its tasks
 * @param services those with tasks on the node, the worst outcome first
 */
public record LossPreview(boolean keepsQuorum, List<ServiceOutcome> services) {
    /** The worst first. */
    public enum Outcome {
        WAITS,
        RETURNS_WITHOUT_DATA,
        RETURNS,
        STAYS_UP
    }

    /** @param fix how to get a better outcome; may be empty */
    public record ServiceOutcome(String service, Outcome outcome, String reason, String fix) {}

    public static LossPreview of(ClusterState state, Node node, Instant now) {
        List<Node> managers = state.nodes().values().stream()
                .filter(each -> each.getRole() == NodeRole.MANAGER)
                .toList();
        long left = managers.stream()
                .filter(each ->
                        !each.getId().equals(node.getId()) && each.getStatus().getState() == NodeStatus.State.READY)
                .count();
        boolean quorum = left > managers.size() / 2;
        Map<String, ServiceOutcome> worst = new TreeMap<>();
        // A drain places the tasks as a loss does, with the resources that the earlier ones have taken.
        for (TaskOutcome drained : DrainPreviewer.preview(state, node, now).tasks()) {
            ServiceOutcome outcome = outcome(state, drained, quorum);
            worst.merge(
                    outcome.service(), outcome, BinaryOperator.minBy(Comparator.comparing(ServiceOutcome::outcome)));
        }
        return new LossPreview(
                quorum,
                worst.values().stream()
                        .sorted(Comparator.comparing(ServiceOutcome::outcome))
                        .toList());
    }

    private static ServiceOutcome outcome(ClusterState state, TaskOutcome drained, boolean quorum) {
        Task task = drained.task();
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
        } else if (!volumes.isEmpty()) {
            String standby = VolumeRecords.nodeName(
                    state, Replicas.pair(volumes.getFirst()).getStandbyId());
            return new ServiceOutcome(service, Outcome.RETURNS, "on " + standby + ", with its data", "");
        } else if (drained.targetId().isEmpty()) {
            return new ServiceOutcome(service, Outcome.WAITS, drained.reason(), "");
        }
        String target = "on " + VolumeRecords.nodeName(state, drained.targetId());
        return task.getSpec().getContainer().getMountsList().stream()
                .filter(mount -> !mount.getReadonly())
                .flatMap(mount -> Stream.ofNullable(TaskData.of(state, task, mount)))
                .filter(TaskData::staysOnNode)
                .findFirst()
                .map(data -> new ServiceOutcome(
                        service,
                        Outcome.RETURNS_WITHOUT_DATA,
                        target + ", but " + data.name() + " stays behind",
                        "keep the data in a replicated volume"))
                .orElseGet(() -> new ServiceOutcome(service, Outcome.RETURNS, target, "a second replica keeps it up"));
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
