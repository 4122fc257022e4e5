package io.skep.proxy;

import io.skep.common.network.ProxySyntax;
import io.skep.network.service.ProxyBackend;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyOptions;
import io.skep.wire.ProxyRoute;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Renders the maps that HAProxy looks routes up in. It omits routes that the managers should have rejected. */
final class RouteMap {
    /** A new format needs a new name, because an adopted process gets its maps before it is reloaded. */
    static final String FILE = "routes-2.map";

    private RouteMap() {}

    /**
     * Maps each {@link #key} to {@code ACCESS|BLOCK|VARIANT|,FLAG,FLAG,|KEY|REDIRECT}. The block is the backend's
     * address as a number, and the variant is that of {@link BackendRenderer}.
     */
    static void addTo(HaproxyDraft draft, ProxyConfig config, Map<String, ProxyBackend> backends) {
        Map<String, String> routes = new LinkedHashMap<>();
        Map<String, String> hosts = new HashMap<>();
        for (ProxyRoute route : config.getRoutesList()) {
            ProxyBackend backend = backends.get(RouteBackends.id(route));
            if (isValid(route) && (backend != null || route.getDashboard())) {
                hosts.put(route.getHost(), "exact");
                routes.put(
                        key(route),
                        String.join(
                                "|",
                                route.getLanOnly() ? "lan" : "public",
                                backend == null ? "0" : Integer.toString(ProxyRenderer.key(backend)),
                                BackendRenderer.variant(route),
                                "," + String.join(",", flags(route)) + ",",
                                key(route),
                                // A comma would pass for the end of a flag.
                                route.getOptions().getRedirect().replace(",", "%2C")));
            }
        }
        draft.map("hosts.map", hosts.keySet().stream().anyMatch(ProxySyntax::isWildcard) ? hosts : Map.of());
        draft.map(FILE, routes);
    }

    /** Returns {@code HOST/PATH/}, which a request of the route has in {@code txn.key}. */
    static String key(ProxyRoute route) {
        return route.getHost() + route.getPath() + "/";
    }

    static boolean isValid(ProxyRoute route) {
        ProxyOptions options = route.getOptions();
        return ProxySyntax.isHostPattern(route.getHost())
                && ProxySyntax.isPath(route.getPath())
                && (options.getHostHeader().isEmpty() || ProxySyntax.isAuthority(options.getHostHeader()))
                && (options.getRedirect().isEmpty() || ProxySyntax.isRedirect(options.getRedirect()))
                && (options.getTls().getName().isEmpty()
                        || ProxySyntax.isDomain(options.getTls().getName()));
    }

    private static List<String> flags(ProxyRoute route) {
        ProxyOptions options = route.getOptions();
        Map<String, Boolean> flags = new TreeMap<>();
        flags.put("dashboard", route.getDashboard());
        flags.put("maintenance", route.getMaintenance());
        flags.put("strip", options.getStripPath() && !route.getPath().isEmpty());
        flags.put("login", options.hasLogin());
        flags.put("identity", options.getPassIdentity() && !options.hasLogin());
        flags.put("hsts", options.getHsts());
        flags.put("http", options.getHttp());
        flags.put("moved", options.getRedirect().startsWith("http"));
        flags.put("start", options.getRedirect().startsWith("/"));
        return flags.entrySet().stream()
                .filter(Map.Entry::getValue)
                .map(Map.Entry::getKey)
                .toList();
    }
}
