package io.skep.apitypes.volume;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;

/**
 * The result of restoring a file or directory.
 *
 * @param snapshot the short ID of the snapshot, or the name of the deployment's copy
 * @param time when it was made
 * @param tag its content, such as {@code state}, {@code registry}, {@code files} or {@code volume=NAME}
 * @param generation for a volume, the generation of its data, if known
 * @param node the node that has restored it
 * @param replaced the new path of the former version, if that is still in the restored volume
 * @param keptVolume the volume on that node that has the former version, under the same path
 * @param keptHostPath the path of the former version on that node, for a directory of a bind or a shared volume
 * @param warnings why the former version is still in the restored volume
 */
public record RestoredVolumeFile(
        String snapshot,
        Instant time,
        String tag,
        @OmitEmpty String generation,
        String node,
        @OmitEmpty String replaced,
        @OmitEmpty String keptVolume,
        @OmitEmpty String keptHostPath,
        @OmitEmpty List<String> warnings) {}
