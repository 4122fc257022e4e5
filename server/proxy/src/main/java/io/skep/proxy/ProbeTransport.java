package io.skep.proxy;

import org.jspecify.annotations.Nullable;

/** Sends probes to one application, through a proxy or directly. */
interface ProbeTransport {
    /**
     * Sends one probe, and waits for its result.
     *
     * @param onlyIfIdle whether to skip the probe while clients get good responses
     * @return null if the application was not probed
     */
    @Nullable
    ProbeResult send(ProbeMethod method, boolean onlyIfIdle);
}
