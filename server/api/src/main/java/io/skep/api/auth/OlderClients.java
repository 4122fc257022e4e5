package io.skep.api.auth;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.WaitNotices;
import io.skep.common.SupportedReleases;

/** Refuses the {@code skep} clients of unsupported releases. Other programs state no level, and pass. */
final class OlderClients {
    private OlderClients() {}

    static void requireSupported(String method, String uri, HttpHeaders headers) {
        Integer level = headers.getInt(SupportedReleases.LEVEL_HEADER);
        if (level == null ? isEarlyClient(method, uri, headers) : level < SupportedReleases.OLDEST_LEVEL) {
            throw new ApiException(
                    400,
                    "this skep client is older than " + SupportedReleases.OLDEST
                            + ", which the daemon does not work with; install the client of the daemon's version");
        }
    }

    /** Clients up to 0.6.0 state no level. Those of 0.5.0 and 0.6.0 send the same headers, so both pass. */
    private static boolean isEarlyClient(String method, String uri, HttpHeaders headers) {
        return method.equals("GET")
                && uri.startsWith(ApiRoute.PREFIX)
                && headers.contains(HttpHeaderNames.HOST, "engine", false)
                && !headers.contains(HttpHeaderNames.USER_AGENT)
                && !headers.contains(WaitNotices.REQUEST_HEADER);
    }
}
