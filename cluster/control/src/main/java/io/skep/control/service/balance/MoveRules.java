package io.skep.control.service.balance;

import io.skep.apitypes.balance.RebalanceForecast.SkipCode;
import io.skep.common.label.SkepLabel;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityConflict;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.MountStorage;
import io.skep.control.model.NearGroups;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.balance.RebalancePlan.Skip;
import io.skep.control.service.orchestrator.MoveLabels;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.control.service.scheduler.NodeLoad;
import io.skep.store.ClusterState;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.UpdateConfig;
import io.skep.wire.UpdateStatus.UpdateState;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Decides which tasks a rebalance may move. */
final class MoveRules {
    private MoveRules() {}

    static boolean isUpdating(Service service) {
        return switch (service.getUpdateStatus().getState()) {
            case UPDATING, ROLLBACK_STARTED -> true;
            default -> false;
        };
    }

    /** Returns why the tasks of a replicated service stay where they are, or null. */
    static @Nullable Skip obstacle(ClusterState state, Service service, Task task) {
        ServiceSpec spec = service.getSpec();
        UpdateState update = service.getUpdateStatus().getState();
        if (MoveLabels.hasRebalance(spec, false)) {
            return new Skip(SkipCode.OPTED_OUT, "it has the label " + SkepLabel.REBALANCE.key() + "=false");
        } else if (isUpdating(service)) {
            return new Skip(SkipCode.UPDATING, "it is being updated");
        } else if (update == UpdateState.PAUSED || update == UpdateState.ROLLBACK_PAUSED) {
            return new Skip(SkipCode.UPDATE_PAUSED, "its update is paused");
        } else if (!TaskStates.isReplacedWhenEvicted(task)) {
            return new Skip(SkipCode.NOT_RESTARTED, "its restart condition is none");
        } else if (NetworkModes.sharesNamespace(state, task)) {
            return new Skip(SkipCode.SHARED_NAMESPACE, "it shares a network namespace with another service");
        } else if (NetworkModes.hasFixedAddress(task.getSpec())) {
            return new Skip(SkipCode.FIXED_ADDRESS, "it has a fixed address, so the replacement cannot start first");
        }
        for (NamedMount mount : NamedMount.of(task)) {
            VolumeRecord volume = state.volumes().get(mount.name());
            if (volume != null && volume.getKind() == VolumeRecord.Kind.PINNED) {
                return new Skip(SkipCode.PINNED_VOLUME, "its volume " + mount.name() + " is pinned");
            } else if (volume != null && mount.isWriter()) {
                return new Skip(
                        SkipCode.SINGLE_WRITER,
                        "its shared volume " + mount.name() + " has one writer, so the replacement cannot start first");
            }
        }
        Skip tie = MoveLabels.hasRebalance(spec, true) ? null : tieToNode(state, service, task);
        return tie == null
                ? null
                : new Skip(
                        tie.code(),
                        tie.text() + "; set the label " + SkepLabel.REBALANCE.key() + "=true to move it anyway");
    }

    /** Returns the operation on a task's stack or data that a rebalance gives way to, or null. */
    static @Nullable Skip busy(ClusterState state, Activities activities, Task task) {
        if (activities.all().isEmpty()) {
            return null;
        }
        List<String> data = MountData.of(task).stream()
                .flatMap(mount -> Stream.ofNullable(MountStorage.of(state, task, mount)))
                .map(MountStorage::name)
                .toList();
        ActivityConflict conflict = activities.conflict(
                Activity.ofStack(ActivityKind.MOVE, StackUpdates.stackOf(task.getServiceAnnotations()), data)
                        .asAutomatic(true));
        return conflict == null
                ? null
                : new Skip(SkipCode.BUSY, conflict.blocker().title() + " is in progress");
    }

    private static @Nullable Skip tieToNode(ClusterState state, Service service, Task task) {
        for (MountData data : MountData.of(task)) {
            MountStorage storage = MountStorage.of(state, task, data);
            if (data instanceof MountData.SystemFile && !data.mount().getReadonly()) {
                return new Skip(
                        SkipCode.LOCAL_DATA, "it can write to " + data.mount().getSource() + " on its node");
            } else if (storage != null && (storage.staysOnNode() || data instanceof MountData.HostPath)) {
                return new Skip(
                        SkipCode.LOCAL_DATA,
                        switch (data) {
                            case MountData.HostPath _ -> "it can write to " + storage.name() + " on its node";
                            case MountData.Anonymous _ -> "its " + storage.name() + " would stay behind";
                            default -> "its volume " + storage.name() + " would stay behind";
                        });
            } else if (storage != null
                    && data instanceof MountData.External
                    && data.isWritableData()
                    && service.getSpec().getUpdate().getOrder() != UpdateConfig.UpdateOrder.START_FIRST) {
                return new Skip(
                        SkipCode.SINGLE_WRITER,
                        "two of its tasks would write to "
                                + (data.mount().getSource().isEmpty() ? "the " : "volume ") + storage.name());
            }
        }
        if (!NodeLoad.hostPorts(task).isEmpty() || usesHostNetwork(task)) {
            return new Skip(SkipCode.NODE_ADDRESS, "clients reach it at its node's address");
        }
        if (NearGroups.isMember(state, service)) {
            return new Skip(SkipCode.NEAR_SERVICE, "it runs near another service (" + SkepLabel.NEAR.key() + ")");
        }
        return task.getSpec().getContainer().getHostOptions().getDevicesCount() > 0
                ? new Skip(SkipCode.DEVICE, "it uses a device of its node")
                : null;
    }

    private static boolean usesHostNetwork(Task task) {
        return task.getNetworksList().stream()
                .anyMatch(attachment -> attachment
                        .getNetwork()
                        .getSpec()
                        .getAnnotations()
                        .getName()
                        .equals("host"));
    }

    /** Returns whether a task runs, is up to date, and is on a node that is ready and active. */
    static boolean isSettled(ClusterState state, Service service, Task task) {
        return TaskStates.isServing(task)
                && !task.hasHandover()
                && Nodes.isAvailable(state.nodes().get(task.getNodeId()))
                && !TaskFreshness.isDirty(state, service, task);
    }
}
