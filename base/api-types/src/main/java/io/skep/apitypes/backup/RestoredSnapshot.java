package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;

/**
 * The result of restoring images or shipped files.
 *
 * @param snapshot the short ID of the snapshot
 * @param time when it was made
 * @param tag its content, such as {@code state}, {@code registry}, {@code files} or {@code volume=NAME}
 * @param generation for a volume, the generation of its data, if known
 * @param warnings about images or files that are not in that backup
 */
public record RestoredSnapshot(
        String snapshot,
        Instant time,
        String tag,
        @OmitEmpty String generation,
        List<String> warnings) {
    /**
     * The backup to restore.
     *
     * @param at selects the last backup up to this time, in RFC 3339 format; by default, the latest
     */
    public record Request(String at) {}
}
