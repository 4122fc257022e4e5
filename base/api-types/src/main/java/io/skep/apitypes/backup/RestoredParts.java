package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;

/**
 * The result of restoring images or a project's files. Nothing that exists is replaced.
 *
 * @param restored the images or paths that were missing, and are back
 * @param warnings about those that failed
 */
public record RestoredParts(List<String> restored, List<String> warnings) {
    /**
     * The images to load.
     *
     * @param repository the repository; required
     * @param images as the backup of the cluster state lists them
     * @param rehearsal whether to write nothing to the repository, not even a lock
     */
    public record ImageRequest(
            RepositoryAccess repository,
            List<Image> images,
            @OmitEmpty boolean rehearsal) {}

    /**
     * An image in the repository.
     *
     * @param reference as in a service's spec
     * @param digest of its index or manifest
     * @param tagged whether it also gets the tag of a reference with a digest
     */
    public record Image(String reference, String digest, boolean tagged) {}

    /**
     * Where a project's files go.
     *
     * @param node the node that replaces the project's
     * @param at selects the last backup up to this time, in RFC 3339 format; by default, the latest
     */
    public record FileRequest(String node, String at) {}
}
