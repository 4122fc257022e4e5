package io.skep.control.service.scheduler;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.deployment.isolation.StackIsolation;
import io.skep.control.model.NetworkGroups;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Selects the nodes for a task that shares a network namespace or must be isolated, and explains why it stays pending.
 *
 * <p>A companion follows its provider's task as soon as that is assigned; the node then waits for the container. A
 * provider goes to a node that can run the most of its companions, and waits for one that can run them all only if the
 * choice would pin a volume.
 */
final class NetworkPlacement {
    private static final VolumeObstacle NO_ISOLATION = new VolumeObstacle(
            WaitingReason.ISOLATION,
            "waiting for a node that can isolate the task during its stack's safe update",
            List.of(new Hint("install Skep on a node that can run it", "")));

    private final ClusterState state;
    private final Task task;
    private final VolumePlacement volumes;
    private final @Nullable Service provider;
    /** The paired task of a replicated provider, if it is live. */
    private final @Nullable Task paired;

    private final List<Task> companions;
    private final GroupFit fit;

    NetworkPlacement(ClusterState state, NetworkGroups groups, Task task, VolumePlacement volumes) {
        this.state = state;
        this.task = task;
        this.volumes = volumes;
        this.provider = NetworkModes.provider(state, task.getSpec());
        Task inSlot = task.getNodeId().isEmpty() ? groups.provider(task) : null;
        this.paired = inSlot != null && NetworkModes.isLive(inSlot) ? inSlot : null;
        this.companions = paired == null && fixedNodeId().isEmpty() ? groups.companions(task) : List.of();
        this.fit = new GroupFit(state, task, companions);
    }

    private String fixedNodeId() {
        return task.getNodeId().isEmpty() ? volumes.ownerId() : task.getNodeId();
    }

    /** Returns the node of the task's replicated provider, or the empty string. */
    String nodeId() {
        return paired == null ? "" : paired.getNodeId();
    }

    /** Returns whether the provider still runs on its drained node, where its companions may therefore start. */
    boolean staysOnDrainedNode() {
        return paired != null
                && TaskStates.evictsTasks(state.nodes().get(paired.getNodeId()))
                && !TaskStates.isEvicted(state, paired);
    }

    /** Returns why the task stays pending regardless of the scheduler's filters, or null. */
    @Nullable
    VolumeObstacle obstacle() {
        if (!fixedNodeId().isEmpty() && lacksIsolation(fixedNodeId())) {
            return NO_ISOLATION;
        }
        VolumeObstacle obstacle = NetworkModes.isCompanion(task.getSpec()) ? providerObstacle() : null;
        return obstacle != null || companions.isEmpty() ? obstacle : companionObstacle();
    }

    private boolean lacksIsolation(String nodeId) {
        return StackIsolation.isRequired(state, task)
                && !NodeCapabilities.isSkep(state.nodes().get(nodeId));
    }

    private @Nullable VolumeObstacle providerObstacle() {
        if (provider == null) {
            return waiting(
                    "no such service",
                    new Hint("create it", ""),
                    new Hint("correct the label " + SkepLabel.NETWORK_MODE.key() + ", which takes a full name", ""));
        }
        Hint check = new Hint("check that service", "skep why " + providerName());
        if (paired != null) {
            return volumeElsewhere();
        } else if (!provider.getSpec().hasGlobal() && task.getNodeId().isEmpty()) {
            return waiting("its task is not on a node", check);
        } else if (fixedNodeId().isEmpty()) {
            return state.tasksOfService(provider.getId()).stream().anyMatch(NetworkModes::isLive)
                    ? null
                    : waiting("it has no task on any node", check);
        }
        return providerTask(fixedNodeId()) != null
                ? null
                : waiting("it has no task on node " + nodeName(fixedNodeId()), check);
    }

    private @Nullable VolumeObstacle volumeElsewhere() {
        for (VolumeRecord volume : volumes.volumes()) {
            if (volume.getKind() == VolumeRecord.Kind.PINNED
                    && !volume.getNodeId().isEmpty()
                    && !volume.getNodeId().equals(nodeId())) {
                String node = nodeName(nodeId());
                return waiting(
                        "its task is on node " + node + ", but volume " + volume.getName() + " is pinned to node "
                                + nodeName(volume.getNodeId()),
                        new Hint(
                                "move the volume",
                                "skep volume move " + volume.getName() + " --to " + ShellWords.quote(node)));
            }
        }
        return null;
    }

    private @Nullable VolumeObstacle companionObstacle() {
        boolean pins = volumes.volumes().stream().anyMatch(volume -> volume.getKind() == VolumeRecord.Kind.PINNED);
        return pins && fit.best() >= 0 && fit.best() < companions.size()
                ? new VolumeObstacle(
                        WaitingReason.COMPANION_CONFLICT,
                        "no node can run this task together with " + companionNames(),
                        List.of(new Hint("check their constraints, reservations and pinned volumes", "")))
                : null;
    }

    /** Returns the obstacle of a companion whose provider's node fails one of the scheduler's filters. */
    VolumeObstacle nodeRejected(String reason) {
        return waiting(
                "its task is on node " + nodeName(nodeId()) + ", which cannot run this task (" + reason + ")",
                new Hint("change this service or the node", ""),
                new Hint(
                        "place that service again, if it keeps no data on its node", "skep restart " + providerName()));
    }

    /** Returns why a task that has a choice of nodes must not take this one, or null. */
    @Nullable
    VolumeObstacle exclusion(String nodeId) {
        if (lacksIsolation(nodeId)) {
            return NO_ISOLATION;
        }
        if (provider != null && providerTask(nodeId) == null) {
            return waiting("it has no task on a node that can run this task");
        }
        return companions.isEmpty() || fit.count(nodeId) == companions.size() || fit.count(nodeId) >= fit.best()
                ? null
                : new VolumeObstacle(
                        WaitingReason.COMPANION_NODE,
                        "waiting for a node that can also run " + companionNames(),
                        List.of());
    }

    /** Returns the task with {@code network_task_id} set to its provider's task on a node, if there is one. */
    Task join(Task pending, String nodeId) {
        Task joined = providerTask(nodeId);
        return joined == null
                ? pending
                : pending.toBuilder().setNetworkTaskId(joined.getId()).build();
    }

    private @Nullable Task providerTask(String nodeId) {
        return paired != null || provider == null ? paired : NetworkModes.liveTaskOn(state, provider, nodeId);
    }

    private VolumeObstacle waiting(String cause, Hint... choices) {
        return new VolumeObstacle(
                WaitingReason.NETWORK_PROVIDER,
                "waiting for service " + providerName() + ", whose network namespace it joins: " + cause,
                List.of(choices));
    }

    private String providerName() {
        return NetworkModes.providerName(task.getSpec());
    }

    private String companionNames() {
        return companions.stream()
                .map(companion -> companion.getServiceAnnotations().getName())
                .distinct()
                .sorted()
                .collect(Collectors.joining(", ", "the services that join its network namespace (", ")"));
    }

    private String nodeName(String nodeId) {
        return Nodes.name(state, nodeId);
    }
}
