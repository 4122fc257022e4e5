package io.skep.control.data.volume;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.DataUsers;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.ManagedBinds;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.TaskStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Annotations;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The rules for moving host paths. Each service has its own record of a path, so the records of overlapping paths move
 * together. The source keeps its directory, which no task may then use.
 */
public final class HostPathMoves {
    private HostPathMoves() {}

    /** Returns the records of the same node whose host paths overlap with that of a record. */
    public static List<VolumeRecord> overlapping(ClusterState state, VolumeRecord volume) {
        return volume.getHostPath().isEmpty()
                ? List.of()
                : state.volumes().values().stream()
                        .filter(other -> other.getNodeId().equals(volume.getNodeId())
                                && (DataRecords.covers(volume, other.getHostPath())
                                        || DataRecords.covers(other, volume.getHostPath())))
                        .toList();
    }

    /** Returns why a host path cannot leave its node, or null. */
    public static @Nullable String obstacle(ClusterState state, VolumeRecord volume) {
        String path = volume.getHostPath();
        DataRecord data = state.dataRecords().get(path);
        if (!MountLabels.isReplaceable(path)) {
            return path + " belongs to the host's system; copy it yourself, and run \"skep volume adopt "
                    + volume.getName() + " --node NODE\"";
        } else if (data != null && data.getShared()) {
            return path + " is on a shared file system; to change the node, run \"skep volume adopt " + volume.getName()
                    + " --node NODE\"";
        }
        for (Service service : DataUsers.ofHostPath(state, volume)) {
            for (Mount mount : DataUsers.mountsIn(volume, service)) {
                if (state.volumes().get(BackupMounts.bindName(DisplayFormat.serviceName(service), mount.getSource()))
                        == null) {
                    return "service " + DisplayFormat.serviceName(service) + " also mounts " + mount.getSource()
                            + ", and would keep using the old data; "
                            + (TaskStates.isGlobal(service)
                                    ? "remove that mount"
                                    : "to move it too, " + request(service, mount));
                }
            }
        }
        return null;
    }

    /** Returns which other service's files a move would replace, or null. The node sees only those that are running. */
    public static @Nullable String occupied(ClusterState state, VolumeRecord volume, Node target) {
        // Every standby is checked often, and parsing all mounts is slow.
        if (state.dataRecords().values().stream()
                .filter(data -> DataRecords.covers(volume, data.getSource()))
                .flatMap(data -> data.getUsesList().stream())
                .noneMatch(use -> use.getNodeId().equals(target.getId()))) {
            return null;
        }
        for (Service service : state.services().values()) {
            for (Mount mount : MountData.fixedBinds(service.getSpec().getTask()).toList()) {
                String path = MountLabels.normalized(mount.getSource());
                if (DataRecords.covers(volume, path)
                        && !TaskStates.isJob(service)
                        && DataUsers.lastNodes(state, service, path).contains(target.getId())
                        && !DataUsers.usesNode(state, service, volume.getNodeId())) {
                    return "service " + DisplayFormat.serviceName(service) + " has its own files in " + path
                            + " there; give it another path, or choose another node";
                }
            }
        }
        return null;
    }

    /**
     * Returns why only the owner's command may move a host path, or null if a service has asked for drains to do so.
     */
    public static @Nullable String drainObstacle(ClusterState state, VolumeRecord volume) {
        if (PeriodicCopies.hasCopy(volume) && volume.getPeriodicWish().hasAcceptedLoss()) {
            // It would fail over when the node is switched off, and lose writes.
            return null;
        } else if (isListed(
                state,
                volume,
                (service, target) -> !MountLabels.projectDirectory(service.getLabelsMap(), target)
                        .isEmpty())) {
            return volume.getHostPath()
                    + " belongs to a project on this node, so a drain leaves it there; to move it anyway, run \"skep volume move "
                    + ShellWords.quote(volume.getHostPath()) + " --to NODE\"";
        }
        return isManaged(state, volume)
                ? null
                : "a drain moves the host path " + volume.getHostPath() + " only if the label "
                        + SkepLabel.DATA_MOUNTS.key() + " lists its mount; add that, or run \"skep volume move "
                        + volume.getName() + " --to NODE\"";
    }

    private static boolean isManaged(ClusterState state, VolumeRecord volume) {
        return isListed(state, volume, ManagedBinds::lists);
    }

    private static boolean isListed(ClusterState state, VolumeRecord volume, BiPredicate<Annotations, String> label) {
        return state.services().values().stream()
                .anyMatch(service -> NamedMount.of(service, 1).stream()
                        .anyMatch(mount -> mount.name().equals(volume.getName())
                                && label.test(
                                        service.getSpec().getAnnotations(),
                                        mount.mount().getTarget())));
    }

    /** After a restore or an adoption on another node, takes along the managed records of the same files. */
    public static void follow(Transaction transaction, Instant now, VolumeRecord before) {
        ClusterState state = transaction.state();
        VolumeRecord after = state.volumes().get(before.getName());
        Node owner = after == null ? null : state.nodes().get(after.getNodeId());
        if (owner == null || before.getNodeId().isEmpty() || owner.getId().equals(before.getNodeId())) {
            return;
        }
        for (VolumeRecord other : overlapping(state, before)) {
            if (DataRecords.covers(before, other.getHostPath()) && isManaged(state, other)) {
                transaction.put(Kind.VOLUME, VolumeRecords.withOwner(state, other, owner, now));
            }
        }
    }

    private static String request(Service service, Mount mount) {
        return "deploy it with the label " + SkepLabel.DATA_MOUNTS.key() + "="
                + ManagedBinds.with(service.getSpec().getAnnotations(), mount.getTarget());
    }

    /**
     * Returns the moving or moved records whose paths a stack's task mounts without following them, such as that of a
     * service that was added later.
     */
    static List<VolumeRecord> around(ClusterState state, Task task) {
        if (task.getSpec().getContainer().getMountsCount() == 0
                || state.volumes().size() == 0
                || !task.getServiceAnnotations().containsLabels(StackLabels.NAMESPACE)) {
            return List.of();
        }
        List<VolumeRecord> found = new ArrayList<>();
        for (Mount mount : MountData.fixedBinds(task.getSpec()).toList()) {
            // The data records serve as an index by path.
            for (String path = MountLabels.normalized(mount.getSource());
                    !path.isEmpty();
                    path = path.substring(0, path.lastIndexOf('/'))) {
                for (DataUse use : DataRecords.uses(state, path)) {
                    VolumeRecord volume = DataRecords.pinning(state, path, use);
                    if (volume != null && (volume.hasMove() || volume.hasPeriodic())) {
                        found.add(volume);
                    }
                }
            }
        }
        return found;
    }
}
