package io.skep.backup.run;

import io.skep.backup.app.AppSnapshots;
import io.skep.backup.app.RecipeSnapshots;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.Times;
import io.skep.control.data.backup.VolumeJobs;
import io.skep.control.model.Lookups;
import io.skep.control.project.ProjectBackups;
import io.skep.store.ClusterState;
import io.skep.wire.BackupSettings;
import io.skep.wire.VolumeRecord;
import java.time.DayOfWeek;
import java.time.LocalDate;
import java.time.YearMonth;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Selects the snapshots to remove. Unlike restic's own policy, it follows creation order, so a snapshot with a wrong
 * timestamp uses at most one daily, weekly and monthly slot. It keeps the last snapshot of each generation of a volume,
 * which may be the only copy of that data. Suspect snapshots displace no sound one until the owner accepts them.
 */
final class Retention {
    private Retention() {}

    /** @param freesSpace whether a prune is worth its time afterwards */
    record Removal(List<String> ids, boolean freesSpace) {}

    /** Returns a cluster's expired snapshots, and the first passes that no backup needs any more. */
    static Removal removal(List<ResticSnapshot> all, String clusterId, BackupSettings policy, ClusterState state) {
        Map<Boolean, List<ResticSnapshot>> byPartial = all.stream()
                .filter(each -> each.clusterId().equals(clusterId))
                .collect(Collectors.partitioningBy(each -> each.tag().equals(ResticSnapshot.PARTIAL)));
        List<ResticSnapshot> expired = expired(byPartial.getOrDefault(false, List.of()), policy, state);
        List<ResticSnapshot> removed = new ArrayList<>(expired);
        // A running backup needs its first pass.
        if (state.volumes().values().stream().noneMatch(VolumeJobs::isActive)
                && !isSavingProject(state, byPartial.getOrDefault(false, List.of()))) {
            // The next backup of a volume reads only what differs from its last first pass.
            Set<String> volumes = state.volumes().values().stream()
                    .map(VolumeRecord::getUid)
                    .collect(Collectors.toCollection(HashSet::new));
            byPartial.getOrDefault(true, List.of()).reversed().stream()
                    .filter(first -> !volumes.remove(first.generation().replaceFirst("/.*", "")))
                    .forEach(removed::add);
        }
        return new Removal(
                removed.stream()
                        .filter(each -> each.path().isEmpty() || RecipeSnapshots.includes(each))
                        .map(ResticSnapshot::id)
                        .distinct()
                        .toList(),
                !expired.isEmpty());
    }

    /**
     * Returns the snapshots that a policy does not keep.
     *
     * @param snapshots those of one cluster, oldest first
     */
    static List<ResticSnapshot> expired(List<ResticSnapshot> snapshots, BackupSettings policy, ClusterState state) {
        Set<ResticSnapshot> kept = new HashSet<>();
        RecipeSnapshots.Index index = new RecipeSnapshots.Index(snapshots);
        for (List<ResticSnapshot> ofTag : snapshots.stream()
                .filter(each -> !RecipeSnapshots.isData(each)
                        && (each.path().isEmpty() || !RecipeSnapshots.includes(each) || index.isWhole(each)))
                .collect(Collectors.groupingBy(ResticSnapshot::tag))
                .values()) {
            SnapshotSeries series = SnapshotSeries.of(state, ofTag, ofTag.getFirst());
            apply(policy, ofTag.reversed(), kept);
            if (series.endsSuspect() || series.isSuspect(ofTag.getLast())) {
                apply(policy, ofTag.reversed().stream().filter(series::isSound).toList(), kept);
            }
            ofTag.stream()
                    .filter(each -> series.kept().contains(each.shortId()))
                    .forEach(kept::add);
        }
        RecipeSnapshots.complete(kept, snapshots);
        if (isSavingProject(state, snapshots)) {
            snapshots.stream().filter(RecipeSnapshots::isData).forEach(kept::add);
        } else {
            AppSnapshots.unusedImages(
                            snapshots.stream().filter(kept::contains).toList(),
                            Lookups.requireCluster(state).getBackups().getAppsList())
                    .forEach(kept::remove);
        }
        Set<String> needed = kept.stream().map(ResticSnapshot::shortId).collect(Collectors.toSet());
        return snapshots.stream()
                .filter(each -> !kept.contains(each) && (each.path().isEmpty() || !needed.contains(each.shortId())))
                .toList();
    }

    /**
     * Such a backup has snapshots that no recipe names yet. One from days before the newest snapshot was interrupted.
     */
    static boolean isSavingProject(ClusterState state, List<ResticSnapshot> snapshots) {
        return !snapshots.isEmpty()
                && ProjectBackups.all(state).stream()
                        .anyMatch(record -> record.hasStartedAt()
                                && Times.of(record.getStartedAt())
                                        .plus(Restic.TRANSFER_TIMEOUT.multipliedBy(2))
                                        .isAfter(snapshots.getLast().time()));
    }

    private static void apply(BackupSettings policy, List<ResticSnapshot> newestFirst, Set<ResticSnapshot> kept) {
        keepLastOfGenerations(newestFirst, kept);
        keep(newestFirst, policy.getKeepLast(), ResticSnapshot::id, kept);
        keep(newestFirst, policy.getKeepDaily(), each -> day(each, policy), kept);
        keep(newestFirst, policy.getKeepWeekly(), each -> day(each, policy).with(DayOfWeek.MONDAY), kept);
        keep(newestFirst, policy.getKeepMonthly(), each -> YearMonth.from(day(each, policy)), kept);
    }

    /** Compares neighbours, because a restored cluster state may use a generation's number again. */
    private static void keepLastOfGenerations(List<ResticSnapshot> newestFirst, Set<ResticSnapshot> kept) {
        String later = null;
        for (ResticSnapshot snapshot : newestFirst) {
            if (!snapshot.generation().equals(later)) {
                kept.add(snapshot);
            }
            later = snapshot.generation();
        }
    }

    /** Keeps the newest snapshot of each of the newest groups. */
    private static void keep(
            List<ResticSnapshot> newestFirst, int count, Function<ResticSnapshot, ?> group, Set<ResticSnapshot> kept) {
        Set<Object> groups = new HashSet<>();
        for (ResticSnapshot snapshot : newestFirst) {
            if (groups.size() < count && groups.add(group.apply(snapshot))) {
                kept.add(snapshot);
            }
        }
    }

    private static LocalDate day(ResticSnapshot snapshot, BackupSettings policy) {
        return LocalDate.ofInstant(snapshot.time(), BackupStatus.zone(policy));
    }
}
