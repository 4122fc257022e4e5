package io.skep.api.backup;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.backup.app.AppCoverage;
import io.skep.backup.mount.MountCoverage;
import io.skep.backup.mount.MountStatus;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupStatus;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.model.Lookups;
import io.skep.control.model.Rehearsal;
import io.skep.store.ClusterState;
import io.skep.wire.BackupSettings;
import io.skep.wire.BackupVerdict;
import io.skep.wire.ClusterBackups;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Describes the settings and results of the backups. */
record BackupOverviews(Instant now) {
    private static final int NAMES_SHOWN_MAX = 10;

    /** @param name of a repository; empty for the first */
    BackupOverview of(ClusterState whole, String name) {
        return of(whole, name, false, List.of());
    }

    private BackupOverview.Repository summary(ClusterState view) {
        ClusterBackups backups = Lookups.requireCluster(view).getBackups();
        List<BackupStatus.Step> steps = new BackupStatus(view, now).steps();
        return new BackupOverview.Repository(
                BackupRepositories.name(backups),
                backups.getSettings().getRepository().getLocation(),
                backups.getSettings().getRepository().getAppendOnly(),
                inSeconds(steps.stream()
                        .filter(step -> step.kind().equals(ResticSnapshot.STATE))
                        .flatMap(step -> Stream.ofNullable(step.lastSuccess()))
                        .findFirst()
                        .orElse(null)),
                steps.stream()
                        .filter(step -> step.failed() || step.overdue())
                        .min(Comparator.comparing(step -> !step.failed()))
                        .map(step -> step.name() + ": " + (step.failed() ? step.error() : "overdue"))
                        .orElse(""));
    }

    BackupOverview of(ClusterState whole, String name, boolean created, List<String> setupWarnings) {
        ClusterState state = name.isEmpty() ? whole : BackupRepositories.view(whole, name);
        ClusterBackups backups = Lookups.requireCluster(state).getBackups();
        BackupStatus status = new BackupStatus(state, now());
        List<MountStatus> mounts = MountCoverage.of(state);
        BackupSettings settings = backups.getSettings();
        IntFunction<@Nullable Long> ifConfigured = value -> backups.hasSettings() ? Long.valueOf(value) : null;
        return new BackupOverview(
                BackupRepositories.first(state),
                settings.getRepository().getLocation(),
                settings.getRepository().getAppendOnly(),
                BackupRepositories.names(whole).stream()
                        .map(each -> summary(BackupRepositories.view(whole, each)))
                        .toList(),
                ifConfigured.apply(settings.getIntervalSeconds()),
                ifConfigured.apply(settings.getOffsetSeconds()),
                backups.hasSettings() ? BackupStatus.zone(settings).getId() : "",
                ifConfigured.apply(BackupStatus.checkIntervalSeconds(settings)),
                ifConfigured.apply(BackupStatus.drillIntervalSeconds(settings)),
                ifConfigured.apply(settings.getKeepLast()),
                ifConfigured.apply(settings.getKeepDaily()),
                ifConfigured.apply(settings.getKeepWeekly()),
                ifConfigured.apply(settings.getKeepMonthly()),
                ifConfigured.apply(settings.getDowntimeLimitSeconds()),
                created,
                Rehearsal.isActive(state),
                inSeconds(status.nextRun()),
                status.steps().stream().map(step -> describe(state, step)).toList(),
                mounts.stream().map(BackupOverviews::describe).toList(),
                backups.hasSettings() ? AppCoverage.of(state, mounts) : null,
                backups.hasSettings()
                        ? Stream.concat(setupWarnings.stream(), warnings(mounts).stream())
                                .toList()
                        : List.of());
    }

    private static @Nullable Instant inSeconds(@Nullable Instant time) {
        return time == null ? null : time.truncatedTo(ChronoUnit.SECONDS);
    }

    private static List<String> warnings(List<MountStatus> mounts) {
        List<String> unprotected = mounts.stream()
                .filter(MountStatus::isMissed)
                .map(mount -> mount.serviceName() + ":" + mount.target())
                .distinct()
                .toList();
        return unprotected.isEmpty()
                ? List.of()
                : List.of("these mounts are not backed up: " + names(unprotected) + "; see \"skep backup status\"");
    }

    private static BackupOverview.Step describe(ClusterState state, BackupStatus.Step step) {
        VolumeRecord volume = state.volumes().get(step.volume());
        BackupVerdict verdict = volume != null
                ? BackupRecords.verdict(volume)
                : Stream.ofNullable(step.app())
                        .flatMap(app -> app.record(state).stream())
                        .flatMap(record -> record.getDataList().stream())
                        .map(data -> data.getReview().getVerdict())
                        .filter(each -> !each.getSuspicion().isEmpty() || each.getOldDump())
                        .min(Comparator.comparing(each -> each.getSuspicion().isEmpty()))
                        .orElse(BackupVerdict.getDefaultInstance());
        return new BackupOverview.Step(
                step.name(),
                inSeconds(step.lastSuccess()),
                step.error(),
                step.overdue(),
                step.running(),
                verdict.getSuspicion(),
                verdict.getNoFiles(),
                verdict.getOldDump());
    }

    private static BackupOverview.Mount describe(MountStatus mount) {
        return new BackupOverview.Mount(
                mount.serviceName(), mount.target(), mount.source(), mount.protection(), mount.reason(), mount.hints());
    }

    static String names(List<String> names) {
        return String.join(", ", names.subList(0, Math.min(names.size(), NAMES_SHOWN_MAX)))
                + (names.size() > NAMES_SHOWN_MAX ? " and " + (names.size() - NAMES_SHOWN_MAX) + " more" : "");
    }
}
