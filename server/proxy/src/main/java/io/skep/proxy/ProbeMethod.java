package io.skep.proxy;

/** The ways to probe an application. Each finds fewer faults than the one before, and is less likely to be denied. */
enum ProbeMethod {
    GET,

    /** Browsers send it without credentials, so many applications respond before they check any. */
    OPTIONS,

    /** Connects, closes its own direction, and waits for the server to close too, which a hung one does not. */
    HALF_CLOSE,

    /** The kernel accepts the connection, even for a hung server. */
    CONNECT
}
