package io.skep.control.data.mount;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.AnonymousVolumeNames;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.pin.BackupMountPinner;
import io.skep.control.data.volume.AnonymousVolumes;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.wire.Annotations;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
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

    private static List<String> entries(Annotations service) {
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

    /** Returns an anonymous volume for each listed target that a spec does not mount. */
    public static List<Mount> imageVolumes(TaskSpec spec, Annotations service) {
        return targets(service).stream()
                .filter(target -> spec.getContainer().getMountsList().stream()
                        .noneMatch(mount ->
                                MountLabels.normalized(mount.getTarget()).equals(target)))
                .map(target -> MountData.Anonymous.ofImage(target).mount())
                .toList();
    }

    /** Returns the name of the record of a service's bind. */
    public static String bindName(String service, String source) {
        return service + ".bind" + AnonymousVolumeNames.words(source);
    }

    /**
     * Checks the label of a service.
     *
     * @throws CommandException if it lists something that it cannot back up
     */
    public static void check(ServiceSpec spec) {
        ManagedBinds.check(spec);
        for (String target : entries(spec.getAnnotations())) {
            if (spec.hasGlobal() || spec.hasGlobalJob() || spec.hasReplicatedJob()) {
                throw invalid(target, "only the mounts of a replicated service can be backed up");
            } else if (MountLabels.isWindowsPath(target)) {
                throw invalid(
                        target,
                        "Windows nodes have no backups; back it up yourself, and list it in the label "
                                + SkepLabel.BACKUP_ELSEWHERE.key());
            } else if (!target.startsWith("/")
                    || target.contains("{{")
                    || MountLabels.normalized(target).equals("/")) {
                throw invalid(target, "list the absolute paths of mounts in the container, separated by commas");
            }
        }
        for (Mount mount : spec.getTask().getContainer().getMountsList()) {
            if (lists(spec.getAnnotations(), mount.getTarget())
                    && !MountData.of(mount).isDataBind()
                    && !MountData.of(mount).isKeepable()) {
                throw invalid(
                        mount.getTarget(),
                        "list only anonymous volumes, and writable binds of a fixed path with data; a named volume is"
                                + " backed up once it is pinned");
            }
        }
    }

    private static CommandException invalid(String target, String advice) {
        return new CommandException(
                Code.INVALID_ARGUMENT,
                "invalid value \"" + target + "\" for label " + SkepLabel.BACKUP_MOUNTS.key() + ": " + advice);
    }
}
