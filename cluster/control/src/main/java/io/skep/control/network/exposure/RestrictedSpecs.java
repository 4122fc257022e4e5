package io.skep.control.network.exposure;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.Lookups;
import io.skep.control.network.exposure.Entrance.Owner;
import io.skep.control.network.exposure.Entrance.Via;
import io.skep.control.network.proxy.ProxyLabels;
import io.skep.control.network.proxy.ProxyResolver;
import io.skep.control.network.proxy.ProxyRules;
import io.skep.store.ClusterState;
import io.skep.wire.ContainerSpec;
import io.skep.wire.HostOptions;
import io.skep.wire.HostOptions.BoundPort;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/** Changes the spec that a rollback returns to, so that it admits nobody whom the failed spec keeps out. */
final class RestrictedSpecs {
    private RestrictedSpecs() {}

    /**
     * Removes the widenings of the spec's ports and networks, or else the first one of its routes.
     *
     * @param exposure with this spec
     * @throws CommandException if labels cannot express the result
     */
    static ServiceSpec tightened(
            ClusterState state, Exposure exposure, ServiceSpec spec, ServiceSpec failed, List<Widening> widenings) {
        List<Entrance> direct = widenings.stream()
                .map(Widening::entrance)
                .filter(entrance -> !entrance.isRoute())
                .toList();
        // Inactive labels have not passed access control, and must stay inactive.
        if (direct.isEmpty() && !spec.hasProxy()) {
            return spec;
        }
        ServiceSpec result =
                direct.isEmpty() ? withRestrictedRoute(exposure, spec, widenings) : without(direct, spec, failed);
        return spec.hasProxy() || failed.hasProxy() ? ProxyResolver.withRoutes(state, result) : result;
    }

    private static ServiceSpec withRestrictedRoute(Exposure exposure, ServiceSpec spec, List<Widening> widenings) {
        Widening first = widenings.getFirst();
        String path = first.entrance().route().getPath();
        int rule = ruleIndex(exposure, spec, first);
        Map<String, String> values = RouteLabelEditor.restriction(first);
        List<String> hosts = widenings.stream()
                .filter(each -> each.entrance().route().getPath().equals(path)
                        && ruleIndex(exposure, spec, each) == rule
                        && each.passesIdentity() == first.passesIdentity()
                        && RouteLabelEditor.restriction(each).equals(values))
                .map(each -> each.entrance().route().getHost())
                .toList();
        return new RouteLabelEditor(spec).restrict(rule, hosts, path, values, first.passesIdentity());
    }

    private static int ruleIndex(Exposure exposure, ServiceSpec spec, Widening widening) {
        ProxyRoute part = widening.entrance().route();
        ProxyRoute route = Objects.requireNonNull(exposure.at(part.getHost(), part.getPath()))
                .route();
        return ProxyRules.of(spec).stream()
                .map(rule -> rule.getPath().equals(route.getPath())
                        && rule.getHostsList().contains(route.getHost()))
                .toList()
                .indexOf(true);
    }

    /** Closes ports and networks. The restricted ways in that have replaced them stay, so that the app is reachable. */
    private static ServiceSpec without(List<Entrance> closed, ServiceSpec spec, ServiceSpec failed) {
        Owner owner = closed.getFirst().owner();
        ServiceSpec.Builder result = spec.toBuilder();
        result.getEndpointBuilder()
                .clearPorts()
                .addAllPorts(spec.getEndpoint().getPortsList().stream()
                        .filter(port -> !closed.contains(DirectEntrances.of(owner, port)))
                        .toList());
        List<BoundPort> bound = new ArrayList<>(BoundPorts.of(spec.getTask()));
        bound.removeIf(port -> closed.contains(DirectEntrances.of(owner, port)));
        for (BoundPort port : BoundPorts.of(failed.getTask())) {
            if (closed.stream()
                            .anyMatch(entrance -> entrance.target()
                                    .includes(DirectEntrances.of(owner, port).target()))
                    && bound.stream().map(BoundPorts::hostSide).noneMatch(BoundPorts.hostSide(port)::equals)) {
                bound.add(port);
            }
        }
        setBoundPorts(result, bound);
        if (closed.stream().anyMatch(entrance -> entrance.via() == Via.NETWORK)) {
            copyNetworks(failed, result);
        }
        if (spec.hasProxy()) {
            // Without the label, the route would follow the published ports.
            if (spec.getTask().getProxyPort() != 0) {
                setProxyPort(result, spec.getTask().getProxyPort());
            }
        } else if (failed.hasProxy()) {
            copyProxyLabels(failed, result);
            // A wrong port may be why the update failed.
            List<Integer> served = closed.stream()
                    .map(entrance -> entrance.target().port())
                    .distinct()
                    .toList();
            setProxyPort(
                    result,
                    served.size() == 1 && served.getFirst() != 0
                            ? served.getFirst()
                            : ProxyRules.of(failed).getFirst().getPort());
        }
        return result.build();
    }

    /** Returns a spec with all routes, ports and networks of the failed one. */
    static ServiceSpec withEntrancesOf(ClusterState state, ServiceSpec spec, ServiceSpec failed) {
        ServiceSpec.Builder result = spec.toBuilder().clearProxy().setEndpoint(failed.getEndpoint());
        copyProxyLabels(failed, result);
        if (failed.hasProxy()) {
            result.setProxy(failed.getProxy());
        }
        result.getTaskBuilder()
                .setProxyPort(failed.getTask().getProxyPort())
                .clearProxyExtraPorts()
                .addAllProxyExtraPorts(failed.getTask().getProxyExtraPortsList())
                .setProxyNeedsSkep(failed.getTask().getProxyNeedsSkep());
        setBoundPorts(result, BoundPorts.of(failed.getTask()));
        if (!Lookups.lanNetworks(state, spec).equals(Lookups.lanNetworks(state, failed))) {
            copyNetworks(failed, result);
        }
        return result.build();
    }

    private static void setProxyPort(ServiceSpec.Builder spec, int port) {
        spec.getAnnotationsBuilder().putLabels(SkepLabel.PROXY_PORT.key(), Integer.toString(port));
    }

    private static void copyProxyLabels(ServiceSpec from, ServiceSpec.Builder to) {
        ProxyLabels.of(to.build()).keySet().forEach(to.getAnnotationsBuilder()::removeLabels);
        to.getAnnotationsBuilder().putAllLabels(ProxyLabels.of(from));
    }

    private static void copyNetworks(ServiceSpec from, ServiceSpec.Builder to) {
        to.clearNetworks().getTaskBuilder().clearNetworks().addAllNetworks(Lookups.networksOf(from));
    }

    static void setBoundPorts(ServiceSpec.Builder spec, List<BoundPort> ports) {
        if (ports.equals(BoundPorts.of(spec.getTask()))) {
            return;
        }
        ContainerSpec.Builder container = spec.getTaskBuilder().getContainerBuilder();
        container.getHostOptionsBuilder().clearBoundPorts().addAllBoundPorts(ports);
        if (container.getHostOptions().equals(HostOptions.getDefaultInstance())) {
            container.clearHostOptions();
        }
        spec.getAnnotationsBuilder().removeLabels(SkepLabel.PORTS.key());
        if (!ports.isEmpty()) {
            spec.getAnnotationsBuilder()
                    .putLabels(
                            SkepLabel.PORTS.key(),
                            ports.stream()
                                    .map(port -> BoundPorts.hostSide(port)
                                            .replace("/", ":" + port.getTargetPort() + "/")
                                            .replace("/tcp", ""))
                                    .collect(Collectors.joining(",")));
        }
    }
}
