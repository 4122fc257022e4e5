package io.skep.apitypes.update;

import java.util.List;

/**
 * The state of image updates.
 *
 * @param defaults those that are set
 * @param services the services with an update policy
 */
public record ImageUpdateListing(ImageUpdateDefaults defaults, List<WatchedImage> services) {}
