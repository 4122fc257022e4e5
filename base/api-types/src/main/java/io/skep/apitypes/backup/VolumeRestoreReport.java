package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;

/**
 * The result of restoring a volume.
 *
 * @param snapshot the short ID of the snapshot
 * @param time when it was made
 * @param tag its content, such as {@code state}, {@code registry}, {@code files} or {@code volume=NAME}
 * @param generation for a volume, the generation of its data, if known
 * @param node the node that has the restored data
 * @param warnings about the snapshot and that node
 */
public record VolumeRestoreReport(
        String snapshot,
        Instant time,
        String tag,
        @OmitEmpty String generation,
        String node,
        List<String> warnings) {
    /**
     * The backup to restore, and its target.
     *
     * @param node a node's name or ID; by default, the volume's owner
     * @param at selects the last backup up to this time, in RFC 3339 format; by default, the latest
     * @param cluster the ID of the cluster that made the backup; by default, this one
     */
    public record Request(String node, String at, String cluster) {}
}
