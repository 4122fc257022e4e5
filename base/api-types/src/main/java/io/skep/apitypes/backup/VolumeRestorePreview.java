package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The effects of restoring a volume on a node.
 *
 * @param hasCopy whether the node has the volume
 * @param warnings those of a restore on that node
 * @param node that node's name
 * @param backup the snapshot that {@code at} selects
 * @param error why it selects none
 */
public record VolumeRestorePreview(
        boolean hasCopy,
        List<String> warnings,
        String node,
        BackupSnapshots.@Nullable Snapshot backup,
        @OmitEmpty String error) {
    /**
     * The target of a restore.
     *
     * @param node a node's name or ID; by default, the volume's owner
     * @param at a time in RFC 3339 format, or {@code latest}; adds the warnings about that backup
     * @param cluster the ID of the cluster that made the backup; by default, this one
     */
    public record Query(String node, String at, String cluster) {}
}
