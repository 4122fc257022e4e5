package io.skep.control.data.volume;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Mount;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.util.Comparator;
import java.util.List;

/**
 * Names the anonymous volumes of services with the label {@link SkepLabel#VOLUMES}, so that they outlive a task.
 *
 * <p>The name follows from the service's name, the slot and the mount target. It appears only in the assignment that a
 * node receives, so the stored task still equals its service's spec. A node that has the data in an anonymous volume
 * renames that volume, also while its container runs.
 */
public final class AnonymousVolumes {
    private AnonymousVolumes() {}

    /** Returns the task to send to its node, with names for its kept anonymous volumes. */
    public static Task named(Task task) {
        boolean perNode = task.getSlot() == 0
                && MountLabels.keepsVolumes(task.getServiceAnnotations().getLabelsMap());
        if (!perNode && task.getVolumeClaimsCount() == 0) {
            return task;
        }
        Task.Builder named = task.toBuilder();
        MountData.listedImageVolumes(task.getSpec(), task.getServiceAnnotations()).stream()
                .filter(mount -> VolumeRecords.claim(
                                task,
                                AnonymousVolumeNames.of(
                                        task.getServiceAnnotations().getName(), task.getSlot(), mount.getTarget()))
                        != null)
                .forEach(named.getSpecBuilder().getContainerBuilder()::addMounts);
        for (Mount.Builder mount : named.getSpecBuilder().getContainerBuilder().getMountsBuilderList()) {
            Mount given = mount.build();
            if (MountData.of(given) instanceof MountData.Anonymous volume
                    && volume.isKeepable()
                    && !volume.isEphemeral()) {
                String name = AnonymousVolumeNames.of(
                        task.getServiceAnnotations().getName(), task.getSlot(), given.getTarget());
                if (perNode || VolumeRecords.claim(task, name) != null) {
                    mount.setSource(name).getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME_ANONYMOUS.key(), "kept");
                }
            }
        }
        return named.build();
    }

    /**
     * Writes the record of a slot's volume. Its data is that of the slot's latest task.
     *
     * @param tasks the slot's assigned tasks that have this mount, including terminated ones
     * @param needed whether a task waits to be scheduled with the volume
     */
    public static void adopt(
            Transaction transaction, VolumeRecord.Builder volume, NamedMount mount, List<Task> tasks, boolean needed) {
        ClusterState state = transaction.state();
        Task latest = tasks.stream()
                .filter(task -> hasStarted(task) || !TaskStates.isTerminal(task))
                .max(Comparator.comparing(AnonymousVolumes::hasStarted)
                        .thenComparing(TaskStates::createdAt)
                        .thenComparing(Task::getId))
                .orElse(null);
        if (latest == null || !NodeCapabilities.isSkep(state.nodes().get(latest.getNodeId())) || lacks(latest, mount)) {
            // The node may change to Skep, or report the volume, before the task is replaced.
            if (latest == null || needed) {
                transaction.put(Kind.VOLUME, volume.build());
            }
            return;
        }
        volume.setNodeId(latest.getNodeId())
                .setNodeName(Nodes.name(state, latest.getNodeId()))
                .setData(hasStarted(latest) ? VolumeRecord.Data.ESTABLISHED : VolumeRecord.Data.NEW);
        // Any other task has an anonymous volume of its own, and is replaced.
        VolumeAdoption.claim(
                transaction,
                transaction.put(Kind.VOLUME, volume.build()),
                tasks,
                task -> task.getId().equals(latest.getId()));
    }

    /** A label may list a path at which the image has no volume. */
    private static boolean lacks(Task task, NamedMount mount) {
        return hasStarted(task)
                && MountData.listedImageVolumes(task.getSpec(), task.getServiceAnnotations())
                        .contains(mount.mount())
                && task.getStatus().getContainer().getAnonymousVolumesList().stream()
                        .noneMatch(volume -> MountLabels.normalized(volume.getTarget())
                                .equals(mount.mount().getTarget()));
    }

    private static boolean hasStarted(Task task) {
        return TaskStates.hasRun(task)
                || (task.getStatus().getState() == TaskState.SHUTDOWN
                        && !task.getStatus().getContainer().getContainerId().isEmpty());
    }
}
