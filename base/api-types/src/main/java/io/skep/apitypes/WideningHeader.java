package io.skep.apitypes;

/**
 * The request header by which a client can ask its user before a change widens access. With it, such a request fails
 * with {@link ErrorCode#WIDENS_ACCESS}. Without it, the change is made, as Docker's clients expect.
 */
public final class WideningHeader {
    /** It takes any value. */
    public static final String NAME = "Skep-Refuse-Widening";

    private WideningHeader() {}
}
