package io.skep.api.app;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.AppSummary.BackupState;
import io.skep.apitypes.backup.BackupOverview.Protection;
import io.skep.apitypes.finding.FindingCode;
import io.skep.backup.content.BackupWarnings;
import io.skep.backup.mount.MountCoverage;
import io.skep.backup.mount.MountStatus;
import io.skep.backup.run.BackupStatus;
import io.skep.store.ClusterState;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Reduces the steps and mounts of {@code skep backup status} to one state for each app. */
final class AppBackups {
    private final ClusterState state;
    private final Map<String, List<MountStatus>> mountsByService;
    private final Map<String, BackupStatus.Step> stepsByVolume;

    AppBackups(ClusterState state, Instant now) {
        this.state = state;
        this.mountsByService =
                MountCoverage.of(state).stream().collect(Collectors.groupingBy(MountStatus::serviceName));
        this.stepsByVolume = new BackupStatus(state, now)
                .steps().stream()
                        .filter(step -> !step.volume().isEmpty())
                        .collect(Collectors.toMap(BackupStatus.Step::volume, step -> step));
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
        } else if (steps.stream().anyMatch(this::isSuspect)) {
            return BackupState.SUSPECT;
        } else if (mounts.contains(Protection.UNPROTECTED)) {
            return hasBackup || elsewhere ? BackupState.PARTIAL : BackupState.NONE;
        } else if (hasBackup) {
            return BackupState.COMPLETE;
        }
        return elsewhere ? BackupState.ELSEWHERE : BackupState.NOT_NEEDED;
    }

    private boolean isSuspect(BackupStatus.Step step) {
        return Stream.ofNullable(state.volumes().get(step.volume()))
                .flatMap(volume -> BackupWarnings.finding(volume).stream())
                .anyMatch(finding -> finding.code() == FindingCode.BACKUP_SUSPECT);
    }
}
