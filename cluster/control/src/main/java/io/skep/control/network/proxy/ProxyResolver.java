package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.wire.HostOptions;
import io.skep.wire.PortConfig;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySettings;
import io.skep.wire.ProxySpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Puts a service's proxy labels into effect, by storing their meaning in its spec. A rollback thus restores the routes.
 * Only the ports are part of the task spec, so other changes replace no task.
 *
 * <p>Labels that were set while the proxy was off have passed neither validation nor access control. They stay inactive
 * until the names change or {@link ProxyCommands} accepts them. Otherwise an administrator who scales the service would
 * activate them.
 */
public final class ProxyResolver {
    private ProxyResolver() {}

    /**
     * Returns the spec with the routes that its labels ask for.
     *
     * @param spec with its host options resolved
     * @param current the service before the update, or null for a new one
     * @throws CommandException if the proxy is on and a label is invalid
     */
    public static ServiceSpec resolved(ClusterState state, ServiceSpec spec, @Nullable Service current) {
        if (!takesEffect(state, spec, current)) {
            return withoutRoutes(spec);
        }
        try {
            return withRoutes(state, spec);
        } catch (CommandException e) {
            if (RouteTable.settings(state).getEnabled()) {
                throw e;
            }
            return withoutRoutes(spec);
        }
    }

    /** Returns the names that a spec would get; none if it is going to be rejected for an invalid label. */
    public static ProxySpec requested(ClusterState state, ServiceSpec spec, @Nullable Service current) {
        // A rollback brings its routes along.
        if (current != null && spec.hasProxy() && spec.equals(current.getPreviousSpec())) {
            return spec.getProxy();
        }
        return takesEffect(state, spec, current) ? ProxyLabels.parseIfValid(spec) : ProxySpec.getDefaultInstance();
    }

    private static boolean takesEffect(ClusterState state, ServiceSpec spec, @Nullable Service current) {
        ServiceSpec before = current == null ? ServiceSpec.getDefaultInstance() : current.getSpec();
        if (!RouteTable.settings(state).getEnabled()) {
            return before.hasProxy() && ProxyLabels.of(spec).equals(ProxyLabels.of(before));
        }
        return isInactive(before)
                ? !hostLabel(spec).equals(hostLabel(before))
                : before.hasProxy() || !ProxyLabels.of(spec).equals(ProxyLabels.of(before));
    }

    private static String hostLabel(ServiceSpec spec) {
        return spec.getAnnotations().getLabelsOrDefault(SkepLabel.PROXY_HOST.key(), "");
    }

    /** Returns whether a stored spec has names that are not in effect. */
    public static boolean isInactive(ServiceSpec spec) {
        return !spec.hasProxy() && spec.getAnnotations().containsLabels(SkepLabel.PROXY_HOST.key());
    }

    private static ServiceSpec withoutRoutes(ServiceSpec spec) {
        if (!spec.hasProxy()
                && spec.getTask().getProxyPort() == 0
                && spec.getTask().getProxyExtraPortsCount() == 0) {
            return spec;
        }
        return spec.toBuilder()
                .clearProxy()
                .setTask(spec.getTask().toBuilder()
                        .clearProxyPort()
                        .clearProxyExtraPorts()
                        .clearProxyNeedsSkep())
                .build();
    }

    /**
     * Returns the spec with the routes of its labels, whether or not they have passed access control.
     *
     * @throws CommandException if a label is invalid
     */
    public static ServiceSpec withRoutes(ClusterState state, ServiceSpec spec) {
        LoginLabels.checkPlacement(spec);
        ProxySpec parsed = ProxyLabels.parse(spec);
        if (parsed == null) {
            return withoutRoutes(spec);
        }
        ProxySpec proxy = PublicNames.resolved(state, spec, parsed);
        checkReachable(spec);
        int port = ProxyLabels.port(spec);
        LoginLabels.checkNoBypass(spec, proxy, port, Lookups.lanNetworks(state, spec));
        PassedIdentity.check(proxy, port);
        ServiceSpec.Builder routed = withoutRoutes(spec).toBuilder();
        if (isOnHost(state, spec)) {
            return routed.setProxy(proxy.toBuilder().setHostPort(port)).build();
        }
        ProxySpec direct = HostModeRoutes.mayApply(spec) ? HostModeRoutes.of(spec, proxy, port) : null;
        if (direct != null) {
            return routed.setProxy(direct).build();
        }
        if (Lookups.ingress(state) == null) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "service needs ingress network, but no ingress network is present");
        }
        List<Integer> extra = proxy.getNamedList().stream()
                .map(ProxyRule::getPort)
                .filter(each -> each != 0 && each != port)
                .distinct()
                .sorted()
                .toList();
        List<Integer> published = ProxyLabels.tcpPorts(spec)
                .filter(each -> each.getPublishMode() == PortConfig.PublishMode.INGRESS)
                .map(PortConfig::getTargetPort)
                .toList();
        routed.getTaskBuilder()
                .setProxyPort(port)
                .addAllProxyExtraPorts(extra)
                .setProxyNeedsSkep(Lookups.hasIngressPorts(spec.getEndpoint())
                        && !(published.contains(port) && published.containsAll(extra)));
        return routed.setProxy(proxy).build();
    }

    /** Returns whether a service is on the network {@code host}, so that its routes lead to ports of its nodes. */
    public static boolean isOnHost(ClusterState state, ServiceSpec spec) {
        return Lookups.networksOf(spec).stream()
                .map(config -> Lookups.network(state, config.getTarget()))
                .anyMatch(network -> network != null
                        && network.getSpec().getAnnotations().getName().equals("host"));
    }

    private static void checkReachable(ServiceSpec spec) {
        if (spec.hasReplicatedJob() || spec.hasGlobalJob()) {
            throw conflicting("a job; use the mode replicated or global");
        }
        HostOptions options = spec.getTask().getContainer().getHostOptions();
        if (options.getNoNetwork()) {
            throw conflicting("io.skep.network-mode; put the proxy labels on a service that has its own network");
        }
        if (!options.getNetworkService().isEmpty()) {
            throw conflicting("io.skep.network-mode; as with published ports, put the labels on service "
                    + options.getNetworkService() + ", and name each further route there: " + ProxyLabels.PREFIX
                    + "NAME.host, " + ProxyLabels.PREFIX + "NAME.port");
        }
    }

    private static CommandException conflicting(String other) {
        return new CommandException(
                Code.INVALID_ARGUMENT,
                "conflicting options: the label " + SkepLabel.PROXY_HOST.key() + " and " + other);
    }

    /**
     * Returns the spec that a service would have if its inactive labels were accepted.
     *
     * @throws CommandException if they are invalid, or a name is taken
     */
    public static ServiceSpec accepted(ClusterState state, RouteTable table, Service service) {
        ServiceSpec spec = withRoutes(state, service.getSpec());
        checkNames(table, service.getId(), spec);
        return spec;
    }

    /** Rejects a created or updated service that takes a route or a port of the proxy. */
    public static void checkConflicts(ClusterState state, Service service) {
        ProxySettings settings = RouteTable.settings(state);
        int port = settings.getEnabled() ? publishedProxyPort(settings, service) : 0;
        if (port != 0 && service.getSpec().getProxy().getHostPort() != 0 && isOnHost(state, service.getSpec())) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "port '" + port
                            + "' is already in use by the HTTPS proxy; on the network host, the application must listen on another port");
        }
        if (port != 0) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT,
                    "port '" + port + "' is already in use by the HTTPS proxy; give the service a name with the label "
                            + SkepLabel.PROXY_HOST.key() + " instead, or publish another port");
        }
        if (service.getSpec().hasProxy() && !service.getDown()) {
            checkNames(RouteTable.of(state), service.getId(), service.getSpec());
        }
    }

    /** Returns a port of the proxy that a service publishes, or 0. */
    public static int publishedProxyPort(ProxySettings settings, Service service) {
        if (service.getDown()) {
            return 0;
        }
        ServiceSpec spec = service.getSpec();
        List<ProxyRule> onHost = spec.getProxy().getHostPort() == 0 ? List.of() : ProxyRules.of(spec);
        return Stream.concat(
                        ProxyLabels.tcpPorts(spec).map(PortConfig::getPublishedPort),
                        onHost.stream().map(ProxyRule::getPort))
                .filter(RouteTable.ports(settings)::contains)
                .findFirst()
                .orElse(0);
    }

    private static void checkNames(RouteTable table, String serviceId, ServiceSpec spec) {
        for (ProxyRule rule : ProxyRules.of(spec)) {
            for (String host : rule.getHostsList()) {
                ProxyRoute holder = table.holder(host, rule.getPath());
                if (holder != null && !holder.getServiceId().equals(serviceId) && !succeeds(spec, holder)) {
                    throw table.inUse(holder);
                }
            }
        }
    }

    /** A stack takes over the names of the stopped project that it was made of. */
    private static boolean succeeds(ServiceSpec spec, ProxyRoute holder) {
        return holder.hasProject()
                && holder.getProject().getContainerId().isEmpty()
                && holder.getProject()
                        .getProject()
                        .equals(spec.getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, ""));
    }

    /**
     * Returns warnings about the labels of an accepted spec that have no effect. An operator's {@code state} lacks the
     * dashboard's settings, so {@code whole} is unfiltered.
     */
    public static List<String> warnings(ClusterState state, ClusterState whole, ServiceSpec spec) {
        return Stream.concat(inactiveNames(state, whole, spec).stream(), TraefikLabels.warnings(state, spec).stream())
                .toList();
    }

    private static List<String> inactiveNames(ClusterState state, ClusterState whole, ServiceSpec spec) {
        String noEffect = "label " + SkepLabel.PROXY_HOST.key() + " has no effect";
        if (!spec.getAnnotations().containsLabels(SkepLabel.PROXY_HOST.key())) {
            return List.of();
        }
        if (!RouteTable.settings(state).getEnabled()) {
            return List.of(noEffect + " while the proxy is off; start it with \"skep proxy up\"");
        }
        return spec.hasProxy()
                ? Stream.concat(
                                PublicNames.warnings(whole, spec).stream(),
                                LoginLabels.warnings(state, whole, spec).stream())
                        .toList()
                : List.of(noEffect + ", because it was set while the proxy was off; see \"skep proxy status\"");
    }
}
