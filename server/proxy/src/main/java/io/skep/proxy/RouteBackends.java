package io.skep.proxy;

import io.skep.common.network.Subnet;
import io.skep.network.service.ProxyBackend;
import io.skep.wire.ProxyRoute;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Groups routes into backends: those with the same service, port and way of balancing share one. */
final class RouteBackends {
    private RouteBackends() {}

    /** Returns the id of a route's backend. A change of the main port keeps it, and so loses no request. */
    static String id(ProxyRoute route) {
        if (route.getDirect()) {
            return route.getServiceId() + "/direct/" + route.getPort() + "/" + route.getUrl();
        }
        if (route.hasProject()) {
            return route.getServiceId() + "/" + route.getProject().getTunnelPort();
        }
        return route.getServiceId()
                + (route.getExtraPort() ? "/" + route.getPort() : "")
                + (route.getOptions().getSticky() ? "/sticky" : "");
    }

    /** Returns the backends by id. */
    static Map<String, ProxyBackend> assign(BackendBlocks blocks, List<ProxyRoute> routes) {
        Map<String, ProxyBackend> backends = new HashMap<>(blocks.assign(routes.stream()
                .filter(route -> !route.getDashboard())
                .collect(Collectors.toMap(RouteBackends::id, ProxyRoute::getPort, (first, _) -> first))));
        for (ProxyRoute route : routes) {
            backends.computeIfPresent(
                    id(route),
                    (_, backend) -> new ProxyBackend(
                            backend.block(),
                            backend.targetPort(),
                            route.getExtraPort(),
                            route.getOptions().getSticky(),
                            standalone(route)));
        }
        return backends;
    }

    private static ProxyBackend.@Nullable Standalone standalone(ProxyRoute route) {
        return route.hasProject()
                ? new ProxyBackend.Standalone(
                        Subnet.address(route.getProject().getNodeAddress()),
                        route.getProject().getTunnelPort())
                : null;
    }

    static Map<String, ProxyBackend> without(
            Map<String, ProxyBackend> backends, List<ProxyRoute> routes, Predicate<ProxyRoute> excluded) {
        Map<String, ProxyBackend> rest = new HashMap<>(backends);
        routes.stream().filter(excluded).forEach(route -> rest.remove(id(route)));
        return rest;
    }
}
