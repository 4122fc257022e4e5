package io.skep.backup.app;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.backup.content.BackupWarnings;
import io.skep.backup.mount.MountCoverage;
import io.skep.backup.mount.MountStatus;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ShellWords;
import io.skep.common.volume.MountLabels;
import io.skep.control.model.DumpFailure;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectBackups;
import io.skep.control.project.ProjectPolicy;
import io.skep.store.ClusterState;
import io.skep.wire.AppBackup;
import io.skep.wire.Cluster;
import io.skep.wire.DrillRecord;
import io.skep.wire.ProjectBackup;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** What an administrator should know about the content of the projects' backups, and about all drills. */
public final class AppBackupFindings {
    private AppBackupFindings() {}

    /** Returns whether any app writes to a volume or a host path. */
    public static boolean hasData(ClusterState state) {
        return state.volumes().values().stream().anyMatch(volume -> volume.getData() != VolumeRecord.Data.NEW)
                || Project.all(state).stream()
                        .flatMap(project -> project.containers().stream())
                        .flatMap(container -> container.getMountsList().stream())
                        .anyMatch(mount -> mount.getWritable()
                                && (mount.getType().equals("volume")
                                        || (mount.getType().equals("bind")
                                                && !MountLabels.isSystemPath(mount.getSource()))))
                || MountCoverage.of(state).stream().anyMatch(MountStatus::isUnprotected);
    }

    public static List<Finding> of(ClusterState state) {
        Cluster cluster = state.cluster();
        if (cluster == null || !cluster.getBackups().hasSettings()) {
            return List.of();
        }
        List<Finding> findings = new ArrayList<>();
        // The names by which commands take the apps that exist, by the keys of their drills.
        Map<String, String> apps = new HashMap<>();
        if (cluster.getBackups().getDrillsCount() > 0) {
            AppSaver.apps(state).keySet().forEach(stack -> apps.put(stack, StackLabels.appName(stack)));
        }
        ProjectBackups.Names names = new ProjectBackups.Names(state);
        for (NodeApp app : NodeApp.known(state)) {
            if (!app.isCovered(state)) {
                findings.add(new Finding(
                                FindingCode.MOUNT_NOT_BACKED_UP,
                                Severity.WARNING,
                                Subject.CLUSTER,
                                app.title() + " is not backed up, because its node is not approved",
                                List.of(),
                                List.of(new Hint(
                                        "approve the node, which gives it the repository's key",
                                        ProjectPolicy.APPROVED.command(app.node()))))
                        .withKey(app.title()));
                continue;
            }
            ProjectBackup record = app.record(state).orElse(ProjectBackup.getDefaultInstance());
            apps.put(record.getKey(), ProjectBackups.qualifiedName(state, record));
            ProjectBackups.data(record)
                    .filter(data -> !data.saved()
                            .getReview()
                            .getVerdict()
                            .getSuspicion()
                            .isEmpty())
                    .forEach(
                            data -> BackupWarnings.finding(data.asVolume(names)).ifPresent(findings::add));
            record.getOmissionsList().stream()
                    .filter(AppBackup.Omission::getMissing)
                    .limit(1)
                    .forEach(omission -> findings.add(new Finding(
                                    FindingCode.MOUNT_NOT_BACKED_UP,
                                    Severity.WARNING,
                                    Subject.CLUSTER,
                                    "the backup of " + app.title() + " lacks "
                                            + DumpFailure.withoutOutput(omission.getText()),
                                    List.of(),
                                    List.of(new Hint("see all that is left out", "skep backup status")))
                            .withKey("project " + record.getKey())));
            record.getOmissionsList().stream()
                    .filter(AppBackup.Omission::getUnmatched)
                    .limit(1)
                    .forEach(omission -> findings.add(new Finding(
                                    FindingCode.BACKUP_LABEL_UNMATCHED,
                                    Severity.NOTICE,
                                    Subject.CLUSTER,
                                    app.title() + ": " + omission.getText(),
                                    List.of(),
                                    List.of(new Hint("correct the label, and recreate the container", "")))
                            .withKey("project " + record.getKey())));
        }
        for (DrillRecord drill : cluster.getBackups().getDrillsList()) {
            String name = apps.get(drill.getApp());
            boolean failed = drill.getResult() == DrillRecord.Result.FAILED;
            if (name != null && (failed || drill.getResult() == DrillRecord.Result.SKIPPED)) {
                findings.add(new Finding(
                                failed ? FindingCode.BACKUP_DRILL_FAILED : FindingCode.BACKUP_DRILL_SKIPPED,
                                failed ? Severity.WARNING : Severity.NOTICE,
                                Subject.CLUSTER,
                                (failed
                                                ? name + " did not start from its backup: "
                                                : "the drill of " + name + " was skipped: ")
                                        + drill.getReason(),
                                List.of(),
                                List.of(new Hint(
                                        "remove the cause, and try it again",
                                        "skep backup drill " + ShellWords.quote(name))))
                        .withKey("drill " + drill.getApp()));
            }
        }
        return findings;
    }
}
