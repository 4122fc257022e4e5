package io.skep.apitypes.volume;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;

/**
 * The result of restoring a file or directory.
 *
 * @param snapshot the short ID of the snapshot
 * @param time when it was made
 * @param tag its content, such as {@code state}, {@code registry}, {@code files} or {@code volume=NAME}
 * @param generation for a volume, the generation of its data, if known
 * @param node the node that has restored it
 * @param replaced the new path of the former version
 */
public record RestoredVolumeFile(
        String snapshot,
        Instant time,
        String tag,
        @OmitEmpty String generation,
        String node,
        @OmitEmpty String replaced) {}
