package io.skep.proxy;

import java.io.IOException;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Closes the WebSockets and other endless responses of users who have lost access. HAProxy adds each such stream to a
 * map, from its ID to {@code CREDENTIAL:ROUTE}. Listing the open streams is expensive, so the entries of closed ones
 * may stay until the map has more than {@value #PRUNE_ABOVE}.
 */
final class LoginStreams {
    static final String MAP = "login-streams.map";

    private static final int PRUNE_ABOVE = 256;

    private LoginStreams() {}

    /** Closes the revoked streams of one process, and returns those of its other open streams that are wanted. */
    static Set<String> closeRevoked(HaproxyApi api, LoginAccess access, Predicate<String> wanted) throws IOException {
        Map<String, String> recorded = api.entries(MAP);
        Set<String> remaining = new HashSet<>();
        if (recorded.size() <= PRUNE_ABOVE && recorded.values().stream().noneMatch(wanted.or(access::isRevoked))) {
            return remaining;
        }
        Map<String, String> open = api.streams();
        for (Map.Entry<String, String> stream : recorded.entrySet()) {
            String handle = open.get(stream.getKey());
            if (handle == null) {
                api.removeEntry(MAP, stream.getKey());
            } else if (access.isRevoked(stream.getValue())) {
                api.closeStream(handle);
            } else if (wanted.test(stream.getValue())) {
                remaining.add(stream.getValue());
            }
        }
        return remaining;
    }
}
