package io.skep.apitypes;

/**
 * The headers that tell a client why its request waits. The daemon repeats an interim response with status 102 every
 * few seconds, but only on request, because many HTTP clients take one for the final response.
 */
public final class WaitNotices {
    public static final int STATUS = 102;

    /** In a request, with any value. */
    public static final String REQUEST_HEADER = "Skep-Wait-Notices";

    /** In an interim response: what the request waits for, percent-encoded. */
    public static final String REASON_HEADER = "Skep-Waiting-For";

    private WaitNotices() {}
}
