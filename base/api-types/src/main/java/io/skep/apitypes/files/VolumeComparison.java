package io.skep.apitypes.files;

import java.util.List;

/**
 * The files of a tree that a volume lacks or has with other content.
 *
 * @param exists whether the volume has data
 * @param updatesUntracked whether its node can update files that git does not track
 * @param count the number of differences, including those that are not listed
 * @param differences up to 10,000 updatable ones and 10,000 others
 * @param keepsRemoved always true: its node sets aside the files that a deployment removes
 */
public record VolumeComparison(
        boolean exists, boolean updatesUntracked, long count, List<Difference> differences, boolean keepsRemoved) {
    /**
     * A file that differs.
     *
     * @param path relative to the volume's root
     * @param reason how it differs
     * @param updatable whether the application has neither changed nor deleted it
     * @param shipped the version of the file that was last shipped
     */
    public record Difference(String path, Reason reason, boolean updatable, Shipped shipped) {}

    /** How a file differs. */
    public enum Reason {
        /** The volume lacks it. */
        MISSING,
        /** The volume has other content. */
        CHANGED,
        /** A value of a newer release. */
        UNKNOWN
    }

    /** The version of a file that was last shipped. */
    public enum Shipped {
        /** The one in the compared tree. */
        THIS,
        /** Another one. */
        OTHER,
        /** The node has no record. */
        UNKNOWN
    }
}
