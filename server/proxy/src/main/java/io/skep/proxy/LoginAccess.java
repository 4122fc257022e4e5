package io.skep.proxy;

import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyLogins;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The credentials and routes that a configuration has at one time.
 *
 * @param credentials the valid ones, by their IDs in HAProxy's maps
 * @param users of each route with a login, by its key; empty for all users
 */
record LoginAccess(Map<String, Credential> credentials, Map<String, List<String>> users) {
    record Credential(String user, int reportIntervalSeconds) {}

    static LoginAccess of(ProxyConfig config, Instant now) {
        Map<String, Credential> credentials = new HashMap<>();
        for (ProxyLogins.Session session : config.getLogins().getSessionsList()) {
            if (session.getExpiresAt().getSeconds() > now.getEpochSecond()) {
                credentials.put(session.getId(), new Credential(session.getUser(), session.getReportIntervalSeconds()));
            }
        }
        for (ProxyLogins.Token token : config.getLogins().getTokensList()) {
            credentials.put(LoginRenderer.id(token), new Credential(token.getUser(), token.getReportIntervalSeconds()));
        }
        Map<String, List<String>> users = new HashMap<>();
        config.getRoutesList().stream()
                .filter(route -> route.getOptions().hasLogin())
                .forEach(route -> users.put(
                        RouteMap.key(route), route.getOptions().getLogin().getUsersList()));
        return new LoginAccess(credentials, users);
    }

    /** Takes {@code CREDENTIAL:ROUTE}. While no route has a login, nodes get no credentials, and revoke nothing. */
    boolean isRevoked(String stream) {
        Credential credential = credentials.get(credentialOf(stream));
        List<String> admitted = users.getOrDefault(stream.substring(stream.indexOf(':') + 1), List.of());
        return !users.isEmpty()
                && (credential == null || !(admitted.isEmpty() || admitted.contains(credential.user())));
    }

    static String credentialOf(String stream) {
        return stream.split(":", 2)[0];
    }
}
