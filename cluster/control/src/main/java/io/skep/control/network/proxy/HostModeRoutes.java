package io.skep.control.network.proxy;

import io.skep.control.model.PlatformMatcher;
import io.skep.wire.PortConfig;
import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySpec;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Leads the routes of a Windows service to its host-mode ports. Its tasks then stay off the ingress network, because a
 * second overlay network is reported to break a Windows container's traffic.
 */
final class HostModeRoutes {
    private HostModeRoutes() {}

    /** Returns whether a service's routes lead to its nodes, provided that it publishes all their ports there. */
    static boolean mayApply(ServiceSpec spec) {
        return spec.getEndpoint().getPortsList().stream().anyMatch(HostModeRoutes::isFixedHostPort)
                && PlatformMatcher.requiresWindows(spec.getTask().getPlacement());
    }

    /** Returns the routes with the published ports in place of the container's, or null if one is not published. */
    static @Nullable ProxySpec of(ServiceSpec spec, ProxySpec proxy, int mainPort) {
        Map<Integer, Integer> published = new HashMap<>();
        spec.getEndpoint().getPortsList().stream()
                .filter(HostModeRoutes::isFixedHostPort)
                .forEach(port -> published.putIfAbsent(port.getTargetPort(), port.getPublishedPort()));
        ProxySpec.Builder routes = proxy.toBuilder().setHostPort(published.getOrDefault(mainPort, 0));
        for (ProxyRule.Builder rule : routes.getNamedBuilderList()) {
            Integer port = published.get(rule.getPort() == 0 ? mainPort : rule.getPort());
            if (port == null) {
                return null;
            }
            rule.setPort(port);
        }
        return routes.getHostPort() == 0 ? null : routes.build();
    }

    /** During an update, a port on the node of an earlier task may belong to another program. */
    static boolean areServedBy(ServiceSpec spec, Task task) {
        List<Integer> published = task.getEndpoint().getPortsList().stream()
                .filter(HostModeRoutes::isFixedHostPort)
                .map(PortConfig::getPublishedPort)
                .toList();
        return ProxyRules.of(spec).stream().allMatch(rule -> published.contains(rule.getPort()));
    }

    private static boolean isFixedHostPort(PortConfig port) {
        return port.getPublishMode() == PortConfig.PublishMode.HOST
                && port.getProtocol() == PortConfig.Protocol.TCP
                && port.getPublishedPort() != 0;
    }
}
