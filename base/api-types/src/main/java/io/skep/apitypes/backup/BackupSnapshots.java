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
     * @param suspect it is empty or has shrunk sharply, or its dump has, and the owner has not accepted that
     * @param rejected a rollback has replaced its data
     * @param notes what to know before restoring it, in words
     * @param images those of the services that wrote to the volume
     * @param architecture that of the volume's node
     */
    public record Snapshot(
            String snapshot,
            Instant time,
            String tag,
            @OmitEmpty String generation,
            @OmitEmpty boolean suspect,
            @OmitEmpty boolean rejected,
            @OmitEmpty List<String> notes,
            @OmitEmpty List<String> images,
            @OmitEmpty String architecture) {}

    /**
     * The snapshots that retention does not keep.
     *
     * @param snapshots their IDs
     */
    public record Expired(List<String> snapshots) {}
}
