package io.skep.api.json;

import io.skep.apitypes.backup.BackupSnapshots;
import io.skep.backup.restic.ResticSnapshot;
import java.time.temporal.ChronoUnit;

/** The JSON fields of a snapshot in the backup repository. */
public final class SnapshotJson {
    private SnapshotJson() {}

    public static BackupSnapshots.Snapshot of(ResticSnapshot snapshot) {
        return new BackupSnapshots.Snapshot(
                snapshot.shortId(),
                snapshot.time().truncatedTo(ChronoUnit.SECONDS),
                snapshot.tag(),
                snapshot.generation().replaceFirst(".*/", ""));
    }
}
