package io.skep.api.json;

import io.skep.api.http.JsonOut;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.common.Times;
import java.time.temporal.ChronoUnit;

/** The JSON fields of a snapshot in the backup repository. */
public final class SnapshotJson {
    private SnapshotJson() {}

    public static void write(JsonOut out, ResticSnapshot snapshot) {
        out.text("Snapshot", snapshot.shortId());
        out.time("Time", Times.of(snapshot.time().truncatedTo(ChronoUnit.SECONDS)));
        out.text("Tag", snapshot.tag());
        out.textOrOmit("Generation", snapshot.generation().replaceFirst(".*/", ""));
    }
}
