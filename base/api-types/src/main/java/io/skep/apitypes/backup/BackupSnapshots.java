package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;

/**
 * Snapshots in the backup repository.
 *
 * @param snapshots oldest first
 */
public record BackupSnapshots(List<Snapshot> snapshots) {
    /**
     * A snapshot in the backup repository.
     *
     * @param snapshot the short ID of the snapshot
     * @param time when it was made
     * @param tag its content, such as {@code state}, {@code registry}, {@code files} or {@code volume=NAME}
     * @param generation for a volume, the generation of its data, if known
     */
    public record Snapshot(
            String snapshot,
            Instant time,
            String tag,
            @OmitEmpty String generation) {}
}
