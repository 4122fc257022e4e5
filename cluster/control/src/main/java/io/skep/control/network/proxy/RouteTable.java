package io.skep.control.network.proxy;

import io.skep.common.container.ProjectMember;
import io.skep.common.network.ProxySyntax;
import io.skep.control.model.CommandException;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.ExternalRoute;
import io.skep.wire.Node;
import io.skep.wire.PrivateCa;
import io.skep.wire.ProjectBackend;
import io.skep.wire.ProjectNames;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySettings;
import io.skep.wire.ProxySpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The routes of a cluster state; empty while the proxy is off. It reads only what {@link ProxyResolver} stored, never a
 * label.
 *
 * <p>Commands reject conflicts, but an automatic rollback can return to a name that was taken in the meantime. Such a
 * service yields, and otherwise the older one wins. Projects come last, because no command checks their labels.
 */
public final class RouteTable {
    public static final int HTTP_PORT = 80;
    public static final int HTTPS_PORT = 443;

    static final Comparator<Service> PRECEDENCE = Comparator.comparing(RouteTable::wasRolledBack)
            .thenComparing(service -> ProtoTimes.instant(service.getMeta().getCreatedAt()))
            .thenComparing(Service::getId);

    /** A route that is not served, because another one has its name and path. */
    public record Conflict(ProxyRoute route, ProxyRoute winner) {}

    private final ProxySettings settings;
    private final Map<String, List<ProxyRoute>> byHost = new TreeMap<>();
    private final List<Conflict> conflicts = new ArrayList<>();

    /** Each LAN domain leaves a private CA behind. A change of the domain must not make the old names public. */
    private final List<PrivateCa> privateCas;

    private RouteTable(ProxySettings settings, List<PrivateCa> privateCas) {
        this.privateCas = privateCas;
        this.settings = settings;
    }

    public static RouteTable of(ClusterState state) {
        return of(
                state, settings(state), state.services().values(), state.nodes().values());
    }

    /** Returns the routes that a cluster would have with these settings and services, and these nodes' projects. */
    public static RouteTable of(
            ClusterState state, ProxySettings settings, Collection<Service> services, Collection<Node> nodes) {
        Cluster cluster = state.cluster();
        RouteTable table = new RouteTable(
                settings,
                cluster == null ? List.of() : cluster.getProxyIssuers().getPrivateCasList());
        if (!settings.getEnabled()) {
            return table;
        }
        if (!settings.getDashboardHost().isEmpty()) {
            table.add(ProxyRoute.newBuilder()
                    .setHost(settings.getDashboardHost())
                    .setLanOnly(!settings.getDashboardPublic())
                    .setDashboard(true)
                    .build());
        }
        for (ExternalRoute external : settings.getExternalRoutesList()) {
            table.add(external.getRule(), List.of(), ExternalRoutes.backend(external));
        }
        services.stream()
                .filter(service -> service.getSpec().hasProxy())
                .sorted(PRECEDENCE)
                .forEach(table::addRoutesOf);
        nodes.stream()
                .filter(node -> !node.getStatus().getAddr().isEmpty())
                .flatMap(node -> node.getProjectNames().getClaimsList().stream().map(claim -> Map.entry(node, claim)))
                .sorted(Comparator.comparingLong(each -> each.getValue().getVersion()))
                .forEach(each ->
                        table.add(each.getValue().getRule(), List.of(), routeOf(each.getKey(), each.getValue())));
        return table;
    }

    /** Returns a route with only the backend of a project's claim. */
    static ProxyRoute.Builder routeOf(Node node, ProjectNames.Claim claim) {
        ProxyRoute.Builder route = ProxyRoute.newBuilder()
                .setServiceId(ProjectMember.serviceId(node.getId(), claim.getProject(), claim.getService()))
                .setServiceName(DisplayFormat.name(node) + "/" + claim.getProject() + "/" + claim.getService())
                .setDirect(claim.getTunnelPort() == 0)
                .setProject(ProjectBackend.newBuilder()
                        .setNodeId(node.getId())
                        .setNodeAddress(node.getStatus().getAddr())
                        .setProject(claim.getProject())
                        .setService(claim.getService())
                        .setTunnelPort(claim.getTunnelPort())
                        .setContainerId(claim.getContainerId()));
        if (route.getDirect() && !claim.getContainerId().isEmpty()) {
            route.addAddresses(node.getStatus().getAddr());
        }
        return claim.hasProbe() && !Nodes.isDown(node) ? route.setProbe(claim.getProbe()) : route;
    }

    public static ProxySettings settings(ClusterState state) {
        Cluster cluster = state.cluster();
        return cluster == null ? ProxySettings.getDefaultInstance() : cluster.getProxy();
    }

    /** Only an automatic rollback leaves no previous spec. */
    private static boolean wasRolledBack(Service service) {
        return switch (service.getUpdateStatus().getState()) {
            case ROLLBACK_STARTED, ROLLBACK_PAUSED, ROLLBACK_COMPLETED -> !service.hasPreviousSpec();
            default -> false;
        };
    }

    void addRoutesOf(Service service) {
        if (service.getDown()) {
            return;
        }
        ServiceSpec spec = service.getSpec();
        for (ProxyRule rule : ProxyRules.of(spec)) {
            add(
                    rule,
                    spec.getProxy().getLanHostsList(),
                    ProxyRoute.newBuilder()
                            .setServiceId(service.getId())
                            .setServiceName(DisplayFormat.serviceName(service))
                            .setDirect(spec.getProxy().getHostPort() != 0)
                            .setExtraPort(rule.getPort() != ProxyRules.mainPort(spec)));
        }
    }

    private void add(ProxyRule rule, List<String> lanHosts, ProxyRoute.Builder route) {
        route.setPath(rule.getPath()).setPort(rule.getPort());
        if (rule.hasOptions()) {
            route.setOptions(rule.getOptions());
        }
        for (String host : rule.getHostsList()) {
            boolean lanOnly = rule.getClients() == ProxySpec.Clients.BY_NAME
                    ? isOrWasLanName(host) || lanHosts.contains(host)
                    : rule.getClients() != ProxySpec.Clients.PUBLIC;
            add(route.setHost(host).setLanOnly(lanOnly).build());
        }
    }

    private void add(ProxyRoute route) {
        ProxyRoute winner = holder(route);
        if (winner != null) {
            conflicts.add(new Conflict(route, winner));
            return;
        }
        List<ProxyRoute> routes = byHost.computeIfAbsent(route.getHost(), _ -> new ArrayList<>());
        routes.add(route);
        // In reverse order, a path precedes its prefixes.
        routes.sort(Comparator.comparing(ProxyRoute::getPath).reversed());
    }

    /**
     * Returns the route that occupies a route's name and path. The dashboard and each project share their origins with
     * nobody.
     */
    @Nullable
    ProxyRoute holder(ProxyRoute wanted) {
        return routesOf(wanted.getHost()).stream()
                .filter(route -> route.getDashboard()
                        || route.getPath().equals(wanted.getPath())
                        || !projectOf(route).equals(projectOf(wanted)))
                .findFirst()
                .orElse(null);
    }

    @Nullable
    ProxyRoute holder(String host, String path) {
        return holder(ProxyRoute.newBuilder().setHost(host).setPath(path).build());
    }

    /** Returns the {@link Project#id} of a route's project, or the empty string. */
    public static String projectOf(ProxyRoute route) {
        return route.hasProject()
                ? route.getProject().getNodeId() + "/" + route.getProject().getProject()
                : "";
    }

    /** Returns the routes by name, and within a name in the order in which they must be matched. */
    public List<ProxyRoute> routes() {
        return byHost.values().stream().flatMap(List::stream).toList();
    }

    public List<ProxyRoute> routesOf(String host) {
        return List.copyOf(byHost.getOrDefault(host, List.of()));
    }

    /** Returns the names, sorted. */
    public Set<String> hosts() {
        return Collections.unmodifiableSet(byHost.keySet());
    }

    public List<Conflict> conflicts() {
        return List.copyOf(conflicts);
    }

    /** Fails if two of the named services have a route with the same name and path. */
    public void rejectConflictsAmong(List<String> services) {
        for (Conflict conflict : conflicts) {
            if (services.contains(conflict.route().getServiceName())
                    && services.contains(conflict.winner().getServiceName())) {
                throw inUse(conflict.winner());
            }
        }
    }

    public boolean isLanName(String host) {
        return ProxySyntax.isUnder(host, settings.getLanDomain());
    }

    private boolean isOrWasLanName(String host) {
        return isLanName(host)
                || privateCas.stream().anyMatch(authority -> ProxySyntax.isUnder(host, authority.getDomain()));
    }

    /** Returns {@code photos} for {@code photos.home}, or the empty string for a name outside the LAN domain. */
    public static String withoutLanDomain(ClusterState state, String host) {
        String suffix = "." + settings(state).getLanDomain();
        return host.endsWith(suffix) ? host.substring(0, host.length() - suffix.length()) : "";
    }

    /** Returns the ports that the proxy listens on. */
    public static List<Integer> ports(ProxySettings settings) {
        return settings.hasTunnel()
                ? List.of(
                        settings.getHttpPort(),
                        settings.getHttpsPort(),
                        settings.getTunnel().getPort())
                : List.of(settings.getHttpPort(), settings.getHttpsPort());
    }

    /** Returns the port in a name's URL. The clients of a LAN name do not pass the router. */
    public static int httpsPort(ProxySettings settings, String host) {
        return settings.getOutsidePort() == 0 || ProxySyntax.isUnder(host, settings.getLanDomain())
                ? settings.getHttpsPort()
                : settings.getOutsidePort();
    }

    /** Returns what a route belongs to, for messages. */
    public static String owner(ProxyRoute route) {
        if (route.getDashboard()) {
            return "the dashboard";
        }
        if (route.hasProject()) {
            return "a project, " + route.getServiceName();
        }
        return route.getServiceId().isEmpty() ? "an external route" : "service " + route.getServiceName();
    }

    CommandException inUse(ProxyRoute holder) {
        return new CommandException(
                CommandException.Code.ALREADY_EXISTS,
                url(holder) + " is already in use by " + owner(holder) + "; choose another name"
                        + (holder.getDashboard() || holder.hasProject() ? "" : " or path"));
    }

    public String url(ProxyRoute route) {
        int port = httpsPort(settings, route.getHost());
        return "https://" + route.getHost() + (port == HTTPS_PORT ? "" : ":" + port) + route.getPath();
    }
}
