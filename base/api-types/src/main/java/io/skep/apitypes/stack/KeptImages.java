package io.skep.apitypes.stack;

import java.util.List;

/**
 * The images that services get without asking a registry.
 *
 * @param images one for each requested service, in the same order
 */
public record KeptImages(List<Image> images) {
    /**
     * The services to look up.
     *
     * @param services at most 5,000
     */
    public record Request(List<Wanted> services) {}

    /**
     * A service, which need not exist yet.
     *
     * @param service its full name
     * @param image the image that its file names
     */
    public record Wanted(String service, String image) {}

    /**
     * The image of one service.
     *
     * @param reference the image, usually with a digest; empty if the cluster knows none
     * @param platforms its platforms, as {@code OS/ARCHITECTURE}
     * @param ageSeconds the time since it was pulled, built or deployed
     * @param doubtful whether the stack's data was last used with another image of this tag, which may be newer
     */
    public record Image(String reference, List<String> platforms, long ageSeconds, boolean doubtful) {
        public static final Image NONE = new Image("", List.of(), 0, false);
    }
}
