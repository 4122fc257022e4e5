package io.skep.control.data.mount;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.wire.Annotations;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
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

    /** Returns the binds of a spec whose source is a fixed path. */
    public static Stream<Mount> binds(TaskSpec spec) {
        return spec.getContainer().getMountsList().stream()
                .filter(mount ->
                        MountData.of(mount) instanceof MountData.HostPath host && host.isBind() && host.isFixed());
    }

    /**
     * Checks the label of a service.
     *
     * @throws CommandException if it lists something other than a bind with an application's data
     */
    static void check(ServiceSpec spec) {
        for (String target : targets(spec.getAnnotations())) {
            if (spec.hasGlobal() || spec.hasGlobalJob()) {
                throw invalid(target, "a global service has its own directory on each node; remove the label");
            }
            Mount mount = binds(spec.getTask())
                    .filter(bind -> MountLabels.normalized(bind.getTarget()).equals(target))
                    .findFirst()
                    .orElseThrow(
                            () -> invalid(
                                    target,
                                    "list the paths in the container at which a fixed host path with data is mounted; a volume needs no label"));
            if (spec.hasReplicatedJob()) {
                throw invalid(target, "a job cannot own a host path; label a service that mounts it");
            } else if (!MountLabels.isReplaceable(mount.getSource())) {
                throw invalid(
                        target,
                        mount.getSource()
                                + " belongs to the host's system; keep the data in a directory such as /srv/NAME");
            }
        }
    }

    private static CommandException invalid(String target, String advice) {
        return new CommandException(
                Code.INVALID_ARGUMENT,
                "invalid value \"" + target + "\" for label " + SkepLabel.DATA_MOUNTS.key() + ": " + advice);
    }
}
