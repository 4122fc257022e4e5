package io.skep.api.app;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.AppSummary.BackupState;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.backup.BackupOverview.Protection;
import io.skep.apitypes.finding.FindingCode;
import io.skep.backup.app.AppCoverage;
import io.skep.backup.app.NodeApp;
import io.skep.backup.content.BackupWarnings;
import io.skep.backup.mount.MountCoverage;
import io.skep.backup.mount.MountStatus;
import io.skep.backup.run.BackupStatus;
import io.skep.common.Times;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.wire.ProjectBackup;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reduces the steps and mounts of {@code skep backup status} to one state for each app. */
final class AppBackups {
    private final ClusterState state;
    private final Map<String, List<MountStatus>> mountsByService;
    private final Map<String, BackupStatus.Step> stepsByVolume;
    private final Map<String, BackupStatus.Step> stepsByProject = new HashMap<>();
    private final ProjectBackups.Names projectData;

    AppBackups(ClusterState state, Instant now) {
        this.state = state;
        this.projectData = new ProjectBackups.Names(state);
        this.mountsByService =
                MountCoverage.of(state).stream().collect(Collectors.groupingBy(MountStatus::serviceName));
        List<BackupStatus.Step> steps = new BackupStatus(state, now).steps();
        this.stepsByVolume = steps.stream()
                .filter(step -> !step.volume().isEmpty())
                .collect(Collectors.toMap(BackupStatus.Step::volume, step -> step));
        for (BackupStatus.Step step : steps) {
            NodeApp app = step.app();
            if (app != null) {
                stepsByProject.put(app.node().getId() + "/" + app.name(), step);
            }
        }
    }

    AppSummary.Backup of(ProjectSummary project) {
        ProjectBackup record =
                ProjectBackups.of(state, project.nodeId(), project.name()).orElse(ProjectBackup.getDefaultInstance());
        BackupStatus.Step step = stepsByProject.get(project.nodeId() + "/" + project.name());
        Instant time = record.getOutcome().hasSucceededAt()
                ? Times.of(record.getOutcome().getSucceededAt())
                : null;
        return new AppSummary.Backup(judge(record, step), time);
    }

    /** @param step null if no run saves the project */
    private BackupState judge(ProjectBackup record, BackupStatus.@Nullable Step step) {
        if (step != null && step.failed()) {
            return BackupState.FAILED;
        } else if (!record.getOutcome().hasSucceededAt()) {
            return BackupState.NONE;
        } else if (step == null ? !record.getGone() : step.overdue()) {
            return BackupState.OVERDUE;
        } else if (ProjectBackups.data(record)
                .map(data -> data.asVolume(projectData))
                .anyMatch(AppBackups::isSuspect)) {
            return BackupState.SUSPECT;
        }
        return AppCoverage.missing(record.getOmissionsList()).isEmpty() ? BackupState.COMPLETE : BackupState.PARTIAL;
    }

    AppSummary.Backup of(List<String> services, List<String> volumes) {
        List<BackupStatus.Step> steps = volumes.stream()
                .flatMap(volume -> Stream.ofNullable(stepsByVolume.get(volume)))
                .toList();
        Set<Protection> mounts = services.stream()
                .flatMap(service -> mountsByService.getOrDefault(service, List.of()).stream())
                .map(MountStatus::protection)
                .collect(Collectors.toSet());
        Instant oldest = steps.stream()
                .flatMap(step -> Stream.ofNullable(step.lastSuccess()))
                .min(Comparator.naturalOrder())
                .orElse(null);
        return new AppSummary.Backup(judge(steps, mounts, oldest != null), oldest);
    }

    private BackupState judge(List<BackupStatus.Step> steps, Set<Protection> mounts, boolean hasBackup) {
        boolean elsewhere = mounts.contains(Protection.BACKED_UP_ELSEWHERE);
        if (steps.stream().anyMatch(BackupStatus.Step::failed)) {
            return BackupState.FAILED;
        } else if (steps.stream().anyMatch(BackupStatus.Step::overdue)) {
            return BackupState.OVERDUE;
        } else if (steps.stream().anyMatch(this::hasSuspectData)) {
            return BackupState.SUSPECT;
        } else if (mounts.contains(Protection.UNPROTECTED)) {
            return hasBackup || elsewhere ? BackupState.PARTIAL : BackupState.NONE;
        } else if (hasBackup) {
            return BackupState.COMPLETE;
        }
        return elsewhere ? BackupState.ELSEWHERE : BackupState.NOT_NEEDED;
    }

    private boolean hasSuspectData(BackupStatus.Step step) {
        return Stream.ofNullable(state.volumes().get(step.volume())).anyMatch(AppBackups::isSuspect);
    }

    private static boolean isSuspect(VolumeRecord volume) {
        return BackupWarnings.finding(volume).stream()
                .anyMatch(finding -> finding.code() == FindingCode.BACKUP_SUSPECT);
    }
}
