package io.skep.control.data.mount;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.pin.BackupMountPinner;
import io.skep.control.data.volume.AnonymousVolumes;
import io.skep.wire.Annotations;
import java.util.List;
import java.util.Map;

/**
 * Reads the service label {@link SkepLabel#BACKUP_MOUNTS}, which lists the targets of the binds and anonymous volumes
 * to back up.
 *
 * <p>Each gets the record of a pinned volume, and with it a volume's jobs, owner and generations. A target that the
 * spec does not mount stands for a volume of the image, and is kept as {@link AnonymousVolumes} describes. The record
 * of a bind has the path on the host; {@link BackupMountPinner} creates it.
 */
public final class BackupMounts {

    private BackupMounts() {}

    /** Returns the normalized targets in a service's label. */
    public static List<String> targets(Annotations service) {
        return service.containsLabels(SkepLabel.BACKUP_MOUNTS.key())
                ? entries(service).stream()
                        .map(MountLabels::normalized)
                        .distinct()
                        .toList()
                : List.of();
    }

    static List<String> entries(Annotations service) {
        return MountLabels.entries(service.getLabelsMap(), SkepLabel.BACKUP_MOUNTS.key()).stream()
                .map(String::strip)
                .filter(entry -> !entry.isEmpty())
                .toList();
    }

    public static boolean lists(Annotations service, String target) {
        return service.containsLabels(SkepLabel.BACKUP_MOUNTS.key())
                && targets(service).contains(MountLabels.normalized(target));
    }

    /** Returns whether the opposite label, {@link SkepLabel#BACKUP_DISPOSABLE}, lists a target. */
    public static boolean listsAsDisposable(Annotations service, String target) {
        String key = SkepLabel.BACKUP_DISPOSABLE.key();
        return service.containsLabels(key)
                && MountLabels.entries(service.getLabelsMap(), key).stream()
                        .anyMatch(
                                entry -> MountLabels.normalized(entry.strip()).equals(MountLabels.normalized(target)));
    }

    /** Returns whether the labels of a service or a volume turn its backups off. */
    public static boolean isOff(Map<String, String> labels) {
        return labels.getOrDefault(SkepLabel.BACKUP.key(), "").equalsIgnoreCase("off");
    }

    /** Adds a target to a service's label, unless that lists it. */
    public static void add(Annotations.Builder service, String target) {
        if (!lists(service.build(), target)) {
            String key = SkepLabel.BACKUP_MOUNTS.key();
            String listed = service.getLabelsOrDefault(key, "");
            service.putLabels(key, (listed.isBlank() ? "" : listed + ",") + MountLabels.normalized(target));
        }
    }

    /** Returns the name of the record of a service's bind. */
    public static String bindName(String service, String source) {
        return service + ".bind" + AnonymousVolumeNames.words(source);
    }
}
