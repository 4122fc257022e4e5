package io.skep.builder.plan;

/** Resolves the images that a Dockerfile references. */
@FunctionalInterface
public interface BaseImageResolver {
    /**
     * Returns an image, which is fetched if it must be.
     *
     * @param platform such as linux/arm64, or empty for that of this host
     * @throws BuildException when there is none
     */
    BaseImage resolve(String name, String platform) throws InterruptedException;
}
