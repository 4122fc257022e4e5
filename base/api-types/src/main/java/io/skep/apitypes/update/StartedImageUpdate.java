package io.skep.apitypes.update;

/**
 * An update that has started.
 *
 * @param updateId its ID under {@code /skep/stack-updates}
 * @param image the new image
 */
public record StartedImageUpdate(String updateId, String image) {
    /**
     * The parameters of an update.
     *
     * @param retry also installs an image that has failed before
     */
    public record Query(boolean retry) {}
}
