package io.skep.control.network.proxy;

import io.skep.store.ClusterState;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySpec;
import io.skep.wire.StackUpdate;
import java.util.ArrayList;
import java.util.List;

/**
 * Holds the paths that a deployment has taken from one service and has yet to give to another. Their requests would
 * otherwise go to a shorter path, without their restriction.
 */
public final class MovingPaths {
    private MovingPaths() {}

    /** Returns the routes with one for each such path, which responds that the app is being updated. */
    public static List<ProxyRoute> addTo(ClusterState state, List<ProxyRoute> served) {
        List<ProxyRoute> routes = new ArrayList<>(served);
        for (StackUpdate update : state.stackUpdates().values()) {
            if (update.hasFinishedAt()) {
                continue;
            }
            List<ProxySpec> pending = update.getRequest().getServicesList().stream()
                    .filter(spec -> !update.getAppliedList()
                            .contains(spec.getAnnotations().getName()))
                    .map(ProxyLabels::parseIfValid)
                    .toList();
            update.getPreviousList().stream()
                    .flatMap(service -> ProxyRules.of(service.getSpec()).stream())
                    .forEach(rule -> rule.getHostsList().stream()
                            .filter(host ->
                                    pending.stream().anyMatch(next -> ProxyRules.has(next, host, rule.getPath())))
                            .forEach(host -> hold(routes, host, rule.getPath())));
        }
        return routes;
    }

    private static void hold(List<ProxyRoute> routes, String host, String path) {
        routes.stream()
                .filter(route -> route.getHost().equals(host) && (path + "/").startsWith(route.getPath() + "/"))
                .findFirst()
                .filter(shorter -> !shorter.getPath().equals(path))
                .ifPresent(shorter -> routes.add(
                        routes.indexOf(shorter),
                        shorter.toBuilder().setPath(path).setMaintenance(true).build()));
    }
}
