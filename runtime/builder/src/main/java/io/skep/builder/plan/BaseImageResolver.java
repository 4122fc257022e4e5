package io.skep.builder.plan;

/** Resolves the images that a Dockerfile references. */
@FunctionalInterface
public interface BaseImageResolver {
    /**
     * Resolves an image, and pulls it if necessary.
     *
     * @param platform such as linux/arm64; empty for the host platform
     * @throws BuildException if the image is not found
     */
    BaseImage resolve(String name, String platform) throws InterruptedException;
}
