package io.skep.apitypes;

/**
 * The result of a request that replaces settings.
 *
 * @param change its effect, or in a dry run the effect that it would have
 */
public record PutResult(Change change) {
    /** The effect on the stored settings. */
    public enum Change {
        /** There were none. */
        CREATED,
        /** They were different. */
        UPDATED,
        /** They were the same. */
        UNCHANGED,
        /** A value of a newer release. */
        UNKNOWN
    }
}
