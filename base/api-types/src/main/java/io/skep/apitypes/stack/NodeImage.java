package io.skep.apitypes.stack;

import java.util.List;

/**
 * An image in a node's store.
 *
 * @param name the reference by which it was looked up
 * @param id its ID
 * @param digest the digest of its index or manifest
 * @param platform the platform that the node runs, such as {@code linux/arm64}
 * @param platforms all platforms of its index
 * @param sizeBytes the size of its layers
 * @param created when it was built, in RFC 3339; may be empty
 * @param ageMillis the time since it last got that name on the node
 * @param running whether a container runs it there
 */
public record NodeImage(
        String name,
        String id,
        String digest,
        String platform,
        List<String> platforms,
        long sizeBytes,
        String created,
        long ageMillis,
        boolean running) {}
