package io.skep.control.proxy;

import io.skep.common.network.ProxySyntax;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateProxy;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Tells what needs feature level 6 from what the proxy of level 5 can do. */
public final class RouteFeatures {
    private RouteFeatures() {}

    /** Returns whether a command stores routes or settings that managers of level 5 would misread. */
    public static boolean areUsedBy(ClusterState state, Command command) {
        return switch (command.getKindCase()) {
            case CREATE_SERVICE ->
                areRequested(state, command.getCreateService().getSpec(), null);
            case UPDATE_SERVICE ->
                areRequested(
                        state,
                        command.getUpdateService().getSpec(),
                        state.services().get(command.getUpdateService().getServiceId()));
            case UPDATE_PROXY -> areUsedBy(state, command.getUpdateProxy());
            default -> false;
        };
    }

    private static boolean areUsedBy(ClusterState state, UpdateProxy change) {
        return change.getOutsidePort() != 0
                || change.getRequestLog()
                || change.getTunnel().getPort() != 0
                || change.getPutRoutesCount() > 0
                || change.getOnlyRoutes()
                || (change.getEnabled()
                        && state.services().values().stream()
                                .map(Service::getSpec)
                                .anyMatch(spec -> ProxyResolver.isInactive(spec)
                                        && areIn(state, spec, ProxyLabels.parseIfValid(spec))));
    }

    /** Returns whether a command gives a device settings that need feature level 7. */
    public static boolean adaptsDevice(Command command) {
        return command.getUpdateProxy().getPutRoutesList().stream()
                .anyMatch(route -> route.containsSettings(ExternalRoutes.HOST_HEADER)
                        || route.containsSettings(ExternalRoutes.TLS_LEGACY));
    }

    private static boolean areRequested(ClusterState state, ServiceSpec spec, @Nullable Service current) {
        return areIn(state, spec, ProxyResolver.requested(state, spec, current));
    }

    private static boolean areIn(ClusterState state, ServiceSpec spec, ProxySpec proxy) {
        return proxy.hasOptions()
                || proxy.getNamedCount() > 0
                || proxy.getHostsList().stream().anyMatch(ProxySyntax::isWildcard)
                || (proxy.getHostsCount() > 0
                        && (ProxyResolver.isOnHost(state, spec) || HostModeRoutes.mayApply(state, spec)));
    }

    /** Returns the routes for a node of level 5. It loses whole names, or a shorter path would get the requests. */
    public static List<ProxyRoute> forOlderNodes(List<ProxyRoute> routes) {
        // On an app's other names, such a node would pass on a client's Remote-User.
        Set<String> withLogin = routes.stream()
                .filter(route ->
                        route.getOptions().hasLogin() && !route.getServiceId().isEmpty())
                .map(ProxyRoute::getServiceId)
                .collect(Collectors.toSet());
        Set<String> withheld = routes.stream()
                .filter(route -> route.hasOptions()
                        || withLogin.contains(route.getServiceId())
                        || route.getDirect()
                        || route.getExtraPort()
                        || ProxySyntax.isWildcard(route.getHost()))
                .map(ProxyRoute::getHost)
                .collect(Collectors.toSet());
        return routes.stream()
                .filter(route -> !withheld.contains(route.getHost()))
                .toList();
    }
}
