package io.skep.api.json;

import io.skep.apitypes.backup.BackupSnapshots;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.store.ClusterState;
import io.skep.wire.BackupReview;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The JSON fields of a snapshot in the backup repository. */
public final class SnapshotJson {
    private SnapshotJson() {}

    public static BackupSnapshots.Snapshot of(ResticSnapshot snapshot) {
        return of(snapshot, new SnapshotSeries(List.of(), "", BackupReview.getDefaultInstance()));
    }

    /** Describes the snapshots of this cluster, oldest first. */
    public static BackupSnapshots list(ClusterState state, List<ResticSnapshot> snapshots) {
        Map<String, SnapshotSeries> byTag = new HashMap<>();
        return new BackupSnapshots(snapshots.stream()
                .map(each ->
                        of(each, byTag.computeIfAbsent(each.tag(), _ -> SnapshotSeries.of(state, snapshots, each))))
                .toList());
    }

    private static BackupSnapshots.Snapshot of(ResticSnapshot snapshot, SnapshotSeries series) {
        return new BackupSnapshots.Snapshot(
                snapshot.shortId(),
                snapshot.time().truncatedTo(ChronoUnit.SECONDS),
                snapshot.tag(),
                snapshot.generation().replaceFirst(".*/", ""),
                series.isSuspect(snapshot),
                series.isRejected(snapshot),
                series.notes(snapshot),
                snapshot.facts().origin().getImagesList(),
                snapshot.facts().origin().getArchitecture());
    }
}
