package io.skep.apitypes.notification;

/**
 * The effect of storing a channel.
 *
 * @param change what was done, or would be
 */
public record ChannelChange(Change change) {
    /** What happens to a channel. */
    public enum Change {
        /** It is new. */
        CREATED,
        /** Its settings change. */
        UPDATED,
        /** It already has these settings. */
        UNCHANGED,
        /** A value of a newer release. */
        UNKNOWN
    }
}
