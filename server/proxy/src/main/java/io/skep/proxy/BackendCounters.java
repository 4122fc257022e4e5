package io.skep.proxy;

import java.util.Map;

/**
 * What HAProxy has counted for the requests to one service, in total or between two samples.
 *
 * @param served responses of the application, except the {@code errors}
 * @param errors responses with the status 500, 502, 503 or 504, and complaints about plain HTTP on a TLS port
 * @param errorStatus the status of the last of these
 * @param unanswered requests that have ended without a response, also because their clients gave up
 * @param reset those of them that have not even got HAProxy's own error. That is how it passes a closed connection on
 *     to an HTTP/2 client, and what remains of a request that was canceled while it connected
 * @param invalid responses that were not HTTP, and connections closed before a response; also any with a status 5xx
 */
record BackendCounters(int served, int errors, int errorStatus, int unanswered, int reset, int invalid) {
    static final BackendCounters ZERO = new BackendCounters(0, 0, 0, 0, 0, 0);

    /** Combines a service's entries in the stick tables of {@code haproxy.cfg}. Counters wrap around at 32 bits. */
    static BackendCounters of(Map<String, Integer> requests, Map<String, Integer> responses) {
        int errors = responses.getOrDefault("gpc0", 0);
        int unanswered = ended(requests) - ended(responses);
        return new BackendCounters(
                responses.getOrDefault("conn_cnt", 0) - errors,
                errors,
                responses.getOrDefault("gpt0", 0),
                unanswered,
                unanswered - requests.getOrDefault("gpc0", 0),
                requests.getOrDefault("http_fail_cnt", 0));
    }

    private static int ended(Map<String, Integer> entry) {
        return entry.getOrDefault("conn_cnt", 0) - entry.getOrDefault("conn_cur", 0);
    }

    BackendCounters since(BackendCounters earlier) {
        return new BackendCounters(
                served - earlier.served,
                errors - earlier.errors,
                errorStatus,
                unanswered - earlier.unanswered,
                reset - earlier.reset,
                invalid - earlier.invalid);
    }
}
