package io.skep.proxy;

import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyLogins;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Closes the WebSockets and event streams of users who have lost access. HAProxy adds each such stream to a map, from
 * its ID to {@code CREDENTIAL:ROUTE}. Listing the open streams is expensive, so the entries of closed ones are removed
 * only once the map has more than {@value #PRUNE_ABOVE}.
 */
final class LoginStreams {
    static final String MAP = "login-streams.map";

    private static final int PRUNE_ABOVE = 256;

    private final HaproxyApi api;

    LoginStreams(Path directory) {
        this.api = new HaproxyApi(directory.resolve(HaproxyProcess.SOCKET));
    }

    void closeRevoked(ProxyConfig config, Instant now) throws IOException {
        Map<String, List<String>> routes = new HashMap<>();
        config.getRoutesList().stream()
                .filter(route -> route.getOptions().hasLogin())
                .forEach(route -> routes.put(
                        RouteMap.key(route), route.getOptions().getLogin().getUsersList()));
        if (routes.isEmpty()) {
            return;
        }
        Map<String, String> users = usersByCredential(config.getLogins(), now);
        Map<String, String> recorded = api.entries(MAP);
        Set<String> revoked = new HashSet<>();
        recorded.forEach((id, value) -> {
            String[] parts = value.split(":", 2);
            String user = users.get(parts[0]);
            List<String> admitted = routes.getOrDefault(parts[1], List.of());
            if (user == null || !(admitted.isEmpty() || admitted.contains(user))) {
                revoked.add(id);
            }
        });
        if (revoked.isEmpty() && recorded.size() <= PRUNE_ABOVE) {
            return;
        }
        Map<String, String> open = api.streams();
        for (String id : recorded.keySet()) {
            String stream = open.get(id);
            if (stream == null) {
                api.removeEntry(MAP, id);
            } else if (revoked.contains(id)) {
                api.closeStream(stream);
            }
        }
    }

    private static Map<String, String> usersByCredential(ProxyLogins logins, Instant now) {
        Map<String, String> users = new HashMap<>();
        logins.getSessionsList().stream()
                .filter(session -> session.getExpiresAt().getSeconds() > now.getEpochSecond())
                .forEach(session -> users.put(session.getId(), session.getUser()));
        logins.getTokensList().forEach(token -> users.put(LoginRenderer.id(token), token.getUser()));
        return users;
    }
}
