package io.skep.control.network.proxy;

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
import java.util.function.BiPredicate;
import java.util.stream.Collectors;

/** Finds the routes and settings of the proxy that need more than feature level 5. */
public final class RouteFeatures {
    private RouteFeatures() {}

    /** Returns whether a command stores routes or settings that managers of level 5 would misread. */
    public static boolean areUsedBy(ClusterState state, Command command) {
        UpdateProxy change = command.getUpdateProxy();
        return change.getOutsidePort() != 0
                || change.getRequestLog()
                || change.getTunnel().getPort() != 0
                || change.getPutRoutesCount() > 0
                || change.getOnlyRoutes()
                || requests(state, command, (spec, proxy) -> areIn(state, spec, proxy));
    }

    /** Returns whether a command stores the option of {@link PassedIdentity}, which needs feature level 8. */
    public static boolean passesIdentity(ClusterState state, Command command) {
        return command.getUpdateProxy().getPutRoutesList().stream().anyMatch(PassedIdentity::isIn)
                || command.getChangeStackUpdate().getStart().getServicesList().stream()
                        .map(spec -> ProxyResolver.requested(
                                state,
                                spec,
                                state.services().byName(spec.getAnnotations().getName())))
                        .anyMatch(PassedIdentity::isIn)
                || requests(state, command, (_, proxy) -> PassedIdentity.isIn(proxy));
    }

    /** Returns whether a command may give a service routes that match. */
    private static boolean requests(ClusterState state, Command command, BiPredicate<ServiceSpec, ProxySpec> matches) {
        return switch (command.getKindCase()) {
            case CREATE_SERVICE -> {
                ServiceSpec spec = command.getCreateService().getSpec();
                yield matches.test(spec, ProxyResolver.requested(state, spec, null));
            }
            case UPDATE_SERVICE -> {
                ServiceSpec spec = command.getUpdateService().getSpec();
                Service current =
                        state.services().get(command.getUpdateService().getServiceId());
                yield matches.test(spec, ProxyResolver.requested(state, spec, current));
            }
            case UPDATE_PROXY ->
                command.getUpdateProxy().getEnabled()
                        && state.services().values().stream()
                                .map(Service::getSpec)
                                .anyMatch(spec -> ProxyResolver.isInactive(spec)
                                        && matches.test(spec, ProxyLabels.parseIfValid(spec)));
            default -> false;
        };
    }

    /** Returns whether a command gives a device settings that need feature level 7. */
    public static boolean adaptsDevice(Command command) {
        return command.getUpdateProxy().getPutRoutesList().stream()
                .anyMatch(route -> route.containsSettings(ExternalRoutes.HOST_HEADER)
                        || route.containsSettings(ExternalRoutes.TLS_LEGACY));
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
