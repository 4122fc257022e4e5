package io.skep.manager.dispatcher;

import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;

/** Selects the names that the LAN DNS and the containers' DNS resolve to the proxy. */
final class LocalProxyNames {
    private LocalProxyNames() {}

    /**
     * Returns those outside the LAN domain. A public name keeps its public address unless the proxy can serve it as
     * that address does: a tunnel may have its only certificate, and a router may translate its port.
     */
    static List<String> outsideLanDomain(ClusterState state, RouteTable routes) {
        List<String> outside = routes.hosts().stream()
                .filter(host -> RouteTable.withoutLanDomain(state, host).isEmpty())
                .toList();
        if (outside.isEmpty()) {
            return outside;
        }
        CertificateSources sources = new CertificateSources(state, routes);

        ProxySettings settings = RouteTable.settings(state);
        return outside.stream()
                .filter(host -> RouteTable.httpsPort(settings, host) == settings.getHttpsPort())
                .filter(host -> routes.routesOf(host).stream().anyMatch(ProxyRoute::getLanOnly)
                        || (settings.getHttpsPort() == RouteTable.HTTPS_PORT
                                && sources.served(host).isPresent()))
                .toList();
    }

    /** Adds those under the LAN domain, where a node's own name takes precedence. */
    static List<String> all(ClusterState state, RouteTable routes) {
        Set<String> excluded = new HashSet<>(List.of("", "*"));
        state.nodes()
                .values()
                .forEach(
                        node -> excluded.add(node.getDescription().getHostname().toLowerCase(Locale.ROOT)));
        return Stream.concat(
                        routes.hosts().stream()
                                .filter(host -> !excluded.contains(RouteTable.withoutLanDomain(state, host))),
                        outsideLanDomain(state, routes).stream())
                .toList();
    }
}
