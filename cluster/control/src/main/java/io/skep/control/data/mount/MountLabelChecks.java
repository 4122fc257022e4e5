package io.skep.control.data.mount;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;

/** Validates the labels that {@link BackupMounts} and {@link ManagedBinds} read. */
public final class MountLabelChecks {
    private MountLabelChecks() {}

    /**
     * Checks the label {@link SkepLabel#DATA_MOUNTS}.
     *
     * @throws CommandException if it lists something other than a bind with an application's data
     */
    private static void checkManagedBinds(ServiceSpec spec) {
        for (String target : ManagedBinds.targets(spec.getAnnotations())) {
            if (spec.hasGlobal() || spec.hasGlobalJob()) {
                throw invalidBind(target, "a global service has its own directory on each node; remove the label");
            }
            Mount mount = MountData.fixedBinds(spec.getTask())
                    .filter(bind -> MountLabels.normalized(bind.getTarget()).equals(target))
                    .findFirst()
                    .orElseThrow(
                            () -> invalidBind(
                                    target,
                                    "list the paths in the container at which a fixed host path with data is mounted; a volume needs no label"));
            if (spec.hasReplicatedJob()) {
                throw invalidBind(target, "a job cannot own a host path; label a service that mounts it");
            } else if (!MountLabels.isReplaceable(mount.getSource())) {
                throw invalidBind(
                        target,
                        mount.getSource()
                                + " belongs to the host's system; keep the data in a directory such as /srv/NAME");
            }
        }
    }

    private static CommandException invalidBind(String target, String advice) {
        return new CommandException(
                Code.INVALID_ARGUMENT,
                "invalid value \"" + target + "\" for label " + SkepLabel.DATA_MOUNTS.key() + ": " + advice);
    }

    /**
     * Checks both labels of a service.
     *
     * @throws CommandException if it lists something that it cannot back up
     */
    public static void check(ServiceSpec spec) {
        checkManagedBinds(spec);
        for (String target : BackupMounts.entries(spec.getAnnotations())) {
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
            if (BackupMounts.lists(spec.getAnnotations(), mount.getTarget())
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
