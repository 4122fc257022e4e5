package io.skep.control.status.explain;

import io.skep.common.label.SkepLabel;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.ManagedBinds;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.BackupLabels;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** Finds the volumes that a change of a service takes out of the backups. */
public final class BackupExclusions {
    private static final int WARNINGS_MAX = 10;

    private BackupExclusions() {}

    /** Returns a warning for each of the service's volumes that had backups before the change, and gets none now. */
    public static List<String> warnings(ClusterState before, ClusterState after, Service service) {
        return Stream.concat(switchedOff(before, after, service).stream(), unlisted(before, service))
                .toList();
    }

    /** A deploy removes a label that is not in the stack's file. */
    private static Stream<String> unlisted(ClusterState before, Service service) {
        Service former = before.services().get(service.getId());
        if (former == null) {
            return Stream.empty();
        }
        Annotations was = former.getSpec().getAnnotations();
        Annotations now = service.getSpec().getAnnotations();
        Predicate<String> dropped = target -> !BackupMounts.lists(now, target) && !ManagedBinds.lists(now, target);
        return Stream.concat(
                        BackupMounts.targets(was).stream()
                                .filter(dropped)
                                .map(
                                        target -> target + " is no longer in the label " + SkepLabel.BACKUP_MOUNTS.key()
                                                + ": a bind there leaves the backups, and the next task"
                                                + " starts without the data of an image's volume. Add it again if its data matters"),
                        ManagedBinds.targets(was).stream()
                                .filter(dropped)
                                .map(target -> target + " is no longer in the label " + SkepLabel.DATA_MOUNTS.key()
                                        + ": its host path is no longer pinned or backed up, and earlier updates"
                                        + " cannot be rolled back with their data. Add it again if its data matters"))
                .limit(WARNINGS_MAX);
    }

    private static List<String> switchedOff(ClusterState before, ClusterState after, Service service) {
        List<VolumeRecord> backedUp = NamedMount.ofAllSlots(after, service).stream()
                .map(NamedMount::name)
                .distinct()
                .map(name -> before.volumes().get(name))
                .filter(Objects::nonNull)
                .filter(VolumeRecord::hasLastBackup)
                .toList();
        if (backedUp.isEmpty()) {
            return List.of();
        }
        BackupLabels labelsBefore = new BackupLabels(before);
        BackupLabels labelsAfter = new BackupLabels(after);
        return backedUp.stream()
                .filter(volume -> !isOff(labelsBefore, volume))
                .map(VolumeRecord::getName)
                .filter(name -> {
                    VolumeRecord now = after.volumes().get(name);
                    return now == null || isOff(labelsAfter, now);
                })
                .limit(WARNINGS_MAX)
                .map(name ->
                        "volume " + name + " is no longer backed up, because of the label " + SkepLabel.VOLUME.key()
                                + "=ephemeral or io.skep.backup=off; remove the label if its data matters")
                .toList();
    }

    private static boolean isOff(BackupLabels labels, VolumeRecord volume) {
        return labels.mode(volume).equals("off");
    }
}
