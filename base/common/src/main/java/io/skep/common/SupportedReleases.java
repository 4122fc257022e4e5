package io.skep.common;

/**
 * The releases of Skep that this one works with: itself and the one before it. A feature level stands for the commands,
 * object kinds and fields that a release understands.
 */
public final class SupportedReleases {
    /** The level of this release. */
    public static final int LEVEL = 9;

    public static final int OLDEST_LEVEL = 8;

    /** The first release of {@link #OLDEST_LEVEL}. */
    public static final String OLDEST = "0.6.0";

    /** The header in which a client states its level. */
    public static final String LEVEL_HEADER = "Skep-Feature-Level";

    private SupportedReleases() {}

    /** Returns whether a version, such as 0.5.0, is of a release that is too old. */
    public static boolean isTooOld(String version) {
        return version.matches("0\\.[0-5]\\..*");
    }

    /** Returns the error for a node, daemon or client of such a release. */
    public static String refusal(String peer) {
        return peer + " runs a Skep older than " + OLDEST + ", which this version does not work with; upgrade it to "
                + OLDEST + " first";
    }
}
