package io.skep.image;

import io.skep.engine.record.Config;

/** Resolves the image that a container is created from. */
public interface ImageSource {
    /**
     * A local, unpacked image.
     *
     * @param id the digest of its configuration
     * @param manifestDigest the digest of its manifest
     * @param config the default container configuration
     * @param chainId the name of its top snapshot; empty for an image without layers
     * @param platform such as linux/arm64
     */
    record Image(String id, String manifestDigest, Config config, String chainId, String platform) {}

    /**
     * Finds an image and unpacks it if needed.
     *
     * @param reference a name, digest, id or id prefix
     * @param platform empty for the host's
     * @throws EngineException NOT_FOUND, with Docker's error message, if it does not exist
     */
    Image require(String reference, String platform);
}
