package io.skep.control.data.mount;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.wire.Annotations;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Reads the service label {@link SkepLabel#DATA_MOUNTS}, which lists the targets of the binds to treat like pinned
 * volumes. Each gets a record as in {@link BackupMounts}; in addition, safe updates copy it and drains move it.
 */
public final class ManagedBinds {
    private ManagedBinds() {}

    /** Returns the normalized targets in a service's label. */
    public static List<String> targets(Annotations service) {
        return MountLabels.entries(service.getLabelsMap(), SkepLabel.DATA_MOUNTS.key()).stream()
                .filter(entry -> !entry.isBlank())
                .map(entry -> MountLabels.normalized(entry.strip()))
                .toList();
    }

    public static boolean lists(Annotations service, String target) {
        return service.containsLabels(SkepLabel.DATA_MOUNTS.key())
                && targets(service).contains(MountLabels.normalized(target));
    }

    /** Returns the value of a service's label with another target. */
    public static String with(Annotations service, String target) {
        return Stream.concat(targets(service).stream(), Stream.of(MountLabels.normalized(target)))
                .distinct()
                .collect(Collectors.joining(","));
    }
}
