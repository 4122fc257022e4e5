package io.skep.control.model;

import io.skep.common.label.SkepLabel;
import io.skep.wire.Annotations;
import io.skep.wire.Service;

/** The name and labels that a service gives its tasks: those of its spec, and those for its protected mounts. */
public final class TaskAnnotations {
    /** Precedes a protected mount that is an anonymous volume, which {@link SkepLabel#BACKUP_MOUNTS} keeps. */
    public static final String ANONYMOUS = "anonymous:";

    private TaskAnnotations() {}

    public static Annotations of(Service service) {
        if (service.getProtectedMountsCount() == 0) {
            return service.getSpec().getAnnotations();
        }
        Annotations.Builder annotations = service.getSpec().getAnnotations().toBuilder();
        for (String entry : service.getProtectedMountsList()) {
            boolean anonymous = entry.startsWith(ANONYMOUS);
            String key = (anonymous ? SkepLabel.BACKUP_MOUNTS : SkepLabel.PROTECT_MOUNTS).key();
            String listed = annotations.getLabelsOrDefault(key, "");
            annotations.putLabels(
                    key, (listed.isEmpty() ? "" : listed + ",") + entry.substring(anonymous ? ANONYMOUS.length() : 0));
        }
        return annotations.build();
    }
}
