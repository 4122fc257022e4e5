package io.skep.apitypes.volume;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of a release or an adoption.
 *
 * @param node the owner's name: empty for none, and absent with {@code Unpinned}
 * @param generation the generation of the data; absent with {@code Unpinned}
 * @param unpinned true for a host path, and for a volume that is not pinned
 * @param staleCopies the nodes that keep a copy which no task uses
 */
public record VolumeOwnership(
        @Nullable String node,
        @Nullable Long generation,
        @OmitEmpty boolean unpinned,
        List<String> staleCopies) {
    /**
     * The copy to adopt.
     *
     * @param node the name or ID of the node whose copy becomes the current one; required
     */
    public record Adoption(String node) {}

    /**
     * The host path to release.
     *
     * @param path the absolute source of a bind mount; required
     */
    public record PathQuery(String path) {}
}
