package io.skep.operations;

/** The client of the request that the current thread handles, for endpoints that may wait long before they respond. */
public interface Requester {
    ScopedValue<Requester> CURRENT = ScopedValue.newInstance();

    /** Outside a request, returns one that never leaves. */
    static Requester current() {
        return CURRENT.orElse(() -> false);
    }

    /** Returns whether the client has closed its side of the connection, or the daemon is stopping. */
    boolean isGone();

    /**
     * Tells the client what its request waits for, and restarts its timeout. Repeat it every few seconds.
     *
     * @param reason such as "the backup of volume shop_data"
     */
    default void reportWait(String reason) {}
}
