package io.skep.control.data.protect;

import io.skep.common.files.ShippedFiles;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.activity.Holds;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.ProtectedMounts;
import io.skep.control.model.CommandException;
import io.skep.control.model.ConvertedBinds;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ActivityLease;
import io.skep.wire.Annotations;
import io.skep.wire.ChangeStackProtection;
import io.skep.wire.ConvertedPath;
import io.skep.wire.ProtectionSettings.Method;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeProtection;
import io.skep.wire.VolumeRecord;
import java.util.List;

/**
 * The replacement of a stack's directory with a volume, which can be replicated. The directory counts until
 * {@link #complete} has changed all its mounts in one transaction, and is never changed.
 *
 * @param records the names of the records of the directory and of the paths in it
 */
public record PathConversion(ConvertedPath path, String volume, List<String> records) {
    /**
     * Plans a conversion.
     *
     * @throws CommandException if it is not possible
     */
    public static PathConversion of(ClusterState state, String stack, String hostPath) {
        ProtectionScope scope = ProtectionScope.of(state, stack);
        List<VolumeRecord> records = scope.volumes(state).stream()
                .filter(volume ->
                        !volume.getHostPath().isEmpty() && MountLabels.isWithin(volume.getHostPath(), hostPath))
                .toList();
        VolumeRecord root = records.stream()
                .filter(volume -> volume.getHostPath().equals(hostPath))
                .findFirst()
                .orElseThrow(() ->
                        refusal(hostPath, "it is no directory that the protection of stack " + stack + " covers"));
        if (records.stream().anyMatch(volume -> !volume.getNodeId().equals(root.getNodeId()))) {
            throw refusal(hostPath, "it has different data on several nodes; give them different paths");
        }
        ConvertedPath.Builder path =
                ConvertedPath.newBuilder().setStack(stack).setHostPath(hostPath).setNodeId(root.getNodeId());
        for (MountNeed mount : scope.mounts()) {
            if (mount.data() instanceof MountData.HostPath host && MountLabels.overlap(host.path(), hostPath)) {
                Annotations service = mount.service().getSpec().getAnnotations();
                if (!host.isBind()
                        || !MountLabels.isWithin(host.path(), hostPath)
                        || TaskStates.isGlobal(mount.service())
                        || !StackUpdates.stackOf(service).equals(stack)) {
                    throw refusal(
                            hostPath,
                            "service " + service.getName() + " mounts " + host.path()
                                    + ", and would keep using the old data; remove that mount");
                } else if (path.getProjectDirectory().isEmpty()) {
                    path.setProjectDirectory(MountLabels.projectDirectory(service.getLabelsMap(), host.target()));
                }
            }
        }
        String volume = ShippedFiles.objectName(stack, ConvertedBinds.source(path.build()));
        MethodChoice choice = MethodChoice.byNodes(
                state,
                root.toBuilder()
                        .setProtection(VolumeProtection.newBuilder().setConverted(path))
                        .build(),
                scope.settings());
        if (state.volumes().get(volume) != null) {
            throw refusal(hostPath, "volume " + volume + " exists already; rename or remove it");
        } else if (StackUpdates.isActive(state, stack)) {
            throw refusal(hostPath, "the stack is being deployed; try again afterwards");
        } else if (records.stream()
                .flatMap(each -> DataUsers.activeTasks(state, each.getName()).stream())
                .anyMatch(task -> task.getStatus().getState() == TaskState.PREPARING
                        || task.getStatus().getContainer().getStorage().getFaultsCount() > 0)) {
            // The mount point of a missing disk may have stray files.
            throw refusal(
                    hostPath, "a task has yet to start on it, or reports a fault of its mounts; see \"skep status\"");
        } else if (choice.method() != Method.SYNC && !choice.reason().isEmpty()) {
            throw refusal(hostPath, "the volume would not be synchronous: " + choice.reason());
        }
        return new PathConversion(
                path.build(),
                volume,
                records.stream().map(VolumeRecord::getName).toList());
    }

    /** Makes the volume, which the node has filled while an activity kept the tasks stopped, the stack's data. */
    void complete(Transaction transaction, ChangeStackProtection.Convert copied, String activityId, IdSource ids) {
        ClusterState state = transaction.state();
        if (!copied.getVolume().equals(volume)
                || !copied.getNodeId().equals(path.getNodeId())
                || ActivityLeases.require(state, activityId).getPhase() != ActivityLease.Phase.STOPPED
                || !records.stream()
                        .allMatch(name -> Holds.isHeldBy(Lookups.require(state, Kind.VOLUME, name), activityId))) {
            throw refusal(path.getHostPath(), "the stack changed during the copy; repeat the command");
        }
        transaction.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder()
                        .setName(volume)
                        .setUid(ids.nextId())
                        .setGeneration(1)
                        .setStack(path.getStack())
                        .setNodeId(path.getNodeId())
                        .setNodeName(Nodes.name(state, path.getNodeId()))
                        .setData(VolumeRecord.Data.ADOPTED)
                        .putAllLabels(ConvertedBinds.labels(path))
                        .setProtection(VolumeProtection.newBuilder().setConverted(path))
                        .build());
        for (Service service : StackUpdates.services(state, path.getStack())) {
            ServiceSpec spec = ConvertedBinds.follow(transaction.state(), service.getSpec());
            if (!spec.equals(service.getSpec())) {
                Service changed = transaction.put(
                        Kind.SERVICE,
                        service.toBuilder()
                                .setSpec(spec)
                                .setSpecVersion(service.getMeta().getVersion())
                                .clearUpdateStatus()
                                .build());
                state.tasksOfService(service.getId()).stream()
                        .filter(task -> !TaskStates.isTerminal(task) && TaskStates.isDesired(task))
                        .forEach(task -> redirect(transaction, changed, task));
            }
        }
    }

    /** A rolling update would let some of the waiting tasks start on the directory. */
    private void redirect(Transaction transaction, Service service, Task task) {
        if (!task.getNodeId().isEmpty()) {
            throw refusal(
                    path.getHostPath(),
                    "task " + DisplayFormat.name(task) + " still uses it; stop its service, and repeat the command");
        }
        transaction.put(
                Kind.TASK,
                task.toBuilder()
                        .setSpec(service.getSpec().getTask())
                        .setSpecVersion(service.getSpecVersion())
                        .setServiceAnnotations(ProtectedMounts.annotations(service))
                        .build());
    }

    private static CommandException refusal(String hostPath, String reason) {
        return new CommandException(
                CommandException.Code.FAILED_PRECONDITION, "cannot convert " + hostPath + ": " + reason);
    }
}
