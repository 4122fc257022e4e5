package io.skep.control.network.proxy;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.common.network.Subnet;
import io.skep.common.text.ControlCharacters;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.Cluster;
import io.skep.wire.CommandResult;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.ProxySettings;
import io.skep.wire.ProxyTunnel;
import io.skep.wire.Registry;
import io.skep.wire.Service;
import io.skep.wire.UpdateProxy;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;

/** Handles the command that starts, configures and stops the proxy. Stopping it changes no service. */
public final class ProxyCommands {
    private static final int SUBNETS_MAX = 64;

    private ProxyCommands() {}

    public static CommandResult update(Transaction transaction, UpdateProxy change) {
        ClusterState state = transaction.state();
        if (change.getOnlyRoutes()) {
            store(
                    transaction,
                    RouteTable.settings(state).toBuilder()
                            .clearExternalRoutes()
                            .addAllExternalRoutes(ExternalRoutes.changed(state, change))
                            .build());
        } else if (change.getEnabled()) {
            ProxySettings settings = changed(state, change);
            checkPorts(state, settings);
            store(transaction, settings);
            activateLabels(transaction, change.getAcceptList());
        } else {
            store(
                    transaction,
                    RouteTable.settings(state).toBuilder().setEnabled(false).build());
        }
        return CommandResult.getDefaultInstance();
    }

    /** Routes a name to the dashboard; the empty name removes the route. */
    public static void setDashboard(Transaction transaction, String name, boolean isPublic, boolean publicLogin) {
        String host = name("dashboard name", name, ProxySyntax::isHost, ProxySyntax.HOST_EXPECTED);
        checkDashboard(transaction.state(), host);
        store(
                transaction,
                RouteTable.settings(transaction.state()).toBuilder()
                        .setDashboardHost(host)
                        .setDashboardPublic(isPublic)
                        .setLoginPublic(publicLogin)
                        .setFormerDashboardHost(host.isEmpty() ? lastDashboardHost(transaction.state()) : "")
                        .build());
    }

    /** Returns the dashboard's name, also while it is not served; empty if it is unknown. */
    public static String lastDashboardHost(ClusterState state) {
        ProxySettings settings = RouteTable.settings(state);
        return settings.getDashboardHost().isEmpty() ? settings.getFormerDashboardHost() : settings.getDashboardHost();
    }

    /** Takes the LAN domain from a node that serves one, if the proxy was started without. */
    public static void followLanDomain(Transaction transaction, Node node) {
        ProxySettings settings = RouteTable.settings(transaction.state());
        if (settings.getEnabled() && settings.getLanDomain().isEmpty()) {
            store(
                    transaction,
                    settings.toBuilder().setLanDomain(lanDomain(node)).build());
        }
    }

    /** Returns the domain that a node serves LAN DNS for, or the empty string. */
    public static String lanDomain(Node node) {
        String domain = node.getDescription().getLanDomain();
        return ProxySyntax.isDomain(domain) ? domain.toLowerCase(Locale.ROOT) : "";
    }

    private static void store(Transaction transaction, ProxySettings settings) {
        Cluster cluster = Lookups.requireCluster(transaction.state());
        if (!settings.equals(cluster.getProxy())) {
            transaction.put(Kind.CLUSTER, cluster.toBuilder().setProxy(settings).build());
        }
    }

    private static ProxySettings changed(ClusterState state, UpdateProxy change) {
        ProxySettings.Builder settings = ProxySettings.newBuilder()
                .setHttpPort(RouteTable.HTTP_PORT)
                .setHttpsPort(RouteTable.HTTPS_PORT)
                .mergeFrom(RouteTable.settings(state))
                .setEnabled(true);
        if (change.hasHttpPort()) {
            settings.setHttpPort(change.getHttpPort());
        }
        if (change.hasHttpsPort()) {
            settings.setHttpsPort(change.getHttpsPort());
        }
        if (change.hasLanDomain()) {
            settings.setLanDomain(
                    name("LAN domain", change.getLanDomain(), ProxySyntax::isDomain, "expected a domain such as home"));
        }
        if (settings.getLanDomain().isEmpty()) {
            state.nodes().values().stream()
                    .sorted(Comparator.comparing(node -> node.getRole() != NodeRole.MANAGER))
                    .map(ProxyCommands::lanDomain)
                    .filter(domain -> !domain.isEmpty())
                    .findFirst()
                    .ifPresent(settings::setLanDomain);
        }
        if (change.hasRequestLog()) {
            settings.setRequestLog(change.getRequestLog());
        }
        if (change.hasLanSubnets()) {
            settings.clearLanSubnets()
                    .addAllLanSubnets(
                            subnets("LAN subnet", change.getLanSubnets().getSubnetsList()));
        }
        if (change.hasOutsidePort()) {
            if (change.getOutsidePort() != 0) {
                checkRange(change.getOutsidePort());
            }
            settings.setOutsidePort(change.getOutsidePort());
        }
        if (!change.getTunnel().equals(ProxyTunnel.getDefaultInstance())) {
            settings.setTunnel(tunnel(settings.getTunnel(), change.getTunnel()));
        } else if (change.hasTunnel()) {
            settings.clearTunnel();
        }
        return settings.clearExternalRoutes()
                .addAllExternalRoutes(ExternalRoutes.changed(state, change))
                .build();
    }

    private static ProxyTunnel tunnel(ProxyTunnel current, ProxyTunnel change) {
        ProxyTunnel.Builder tunnel = current.toBuilder().mergeFrom(change);
        if (change.getSourcesCount() > 0) {
            tunnel.clearSources()
                    .addAllSources(subnets(
                            "tunnel source",
                            change.getSourcesList().stream()
                                    .map(ProxySyntax::withPrefixLength)
                                    .toList()));
        }
        if (tunnel.getPort() == 0
                || tunnel.getSourcesCount() == 0
                || tunnel.getClientAddress().isEmpty()) {
            throw invalid("incomplete tunnel settings: set --tunnel-port, --tunnel-source and --tunnel-client-address");
        }
        return tunnel.setClientAddress(name(
                        "client address of the tunnel",
                        tunnel.getClientAddress(),
                        header -> ProxySyntax.isHeader(header) && !header.equalsIgnoreCase("forwarded"),
                        "expected " + ProxySyntax.PROXY_PROTOCOL
                                + ", or a header with a plain address, such as X-Forwarded-For"))
                .build();
    }

    private static void checkRange(int port) {
        if (port < 1 || port > ProxyLabels.PORT_MAX) {
            throw invalid("invalid proxy port " + port + ": expected 1 to " + ProxyLabels.PORT_MAX);
        }
    }

    private static String name(String what, String value, Predicate<String> isValid, String expected) {
        if (!value.isEmpty() && !isValid.test(value)) {
            throw invalid("invalid " + what + " \"" + value + "\": " + expected);
        }
        return value.toLowerCase(Locale.ROOT);
    }

    private static List<String> subnets(String what, List<String> given) {
        if (given.size() > SUBNETS_MAX) {
            throw invalid("too many " + what + "s: expected at most " + SUBNETS_MAX);
        }
        List<String> subnets = new ArrayList<>();
        for (String text : given) {
            try {
                subnets.add(Subnet.parseNetwork(text).toString());
            } catch (IllegalArgumentException e) {
                throw invalid("invalid " + what + " \"" + text + "\": expected a subnet such as 192.168.2.0/24");
            }
        }
        return subnets;
    }

    private static void checkPorts(ClusterState state, ProxySettings settings) {
        Registry registry = Lookups.requireCluster(state).getRegistry();
        for (int port : RouteTable.ports(settings)) {
            checkRange(port);
            if (registry.getEnabled() && registry.getPort() == port) {
                throw portInUse(port, "the cluster registry");
            }
        }
        if (settings.getHttpPort() == settings.getHttpsPort()) {
            throw invalid("invalid proxy ports: HTTP and HTTPS cannot share port " + settings.getHttpPort());
        }
        if (Collections.frequency(
                        RouteTable.ports(settings), settings.getTunnel().getPort())
                > 1) {
            throw invalid("invalid tunnel port " + settings.getTunnel().getPort()
                    + ": the tunnel needs a port of its own, such as 8480");
        }
        for (Service service : state.services().values()) {
            int port = ProxyResolver.publishedProxyPort(settings, service);
            if (port != 0) {
                throw portInUse(port, "service " + DisplayFormat.serviceName(service));
            }
        }
    }

    private static CommandException portInUse(int port, String user) {
        return new CommandException(
                Code.FAILED_PRECONDITION,
                "failed to start the proxy: port " + port + " is already in use by " + user
                        + "; free that port, or choose others with --http-port and --https-port");
    }

    private static void checkDashboard(ClusterState state, String host) {
        if (RouteTable.settings(state).getExternalRoutesList().stream()
                .anyMatch(route -> route.getRule().getHostsList().contains(host))) {
            throw invalid("the name " + host
                    + " is already in use by an external route; choose another name for the dashboard");
        }
        for (Service service : state.services().values()) {
            if (!service.getDown() && ProxyRules.hosts(service.getSpec()).contains(host)) {
                throw invalid("the name " + host + " is already in use by service " + DisplayFormat.serviceName(service)
                        + "; choose another name for the dashboard");
            }
        }
    }

    /** Activates the labels of the named services, and all other valid ones unless an operator may have set them. */
    private static void activateLabels(Transaction transaction, List<String> accepted) {
        RouteTable table = RouteTable.of(transaction.state());
        for (String name : accepted) {
            Service service = transaction.state().services().byName(name);
            if (service == null || !service.getSpec().getAnnotations().containsLabels(SkepLabel.PROXY_HOST.key())) {
                throw invalid("failed to accept \"" + name + "\": no such service with the label "
                        + SkepLabel.PROXY_HOST.key());
            }
            activate(transaction, table, service);
        }
        Access access = Lookups.requireCluster(transaction.state()).getAccess();
        if (access.getEnabled()
                || access.getRulesList().stream().anyMatch(rule -> rule.getRole() == AccessRule.Role.OPERATOR)) {
            return;
        }
        for (Service service : transaction.state().services().values().stream()
                .sorted(RouteTable.PRECEDENCE)
                .toList()) {
            try {
                activate(transaction, table, service);
            } catch (CommandException _) {
                // The service keeps running without a route, and the proxy's status reports why.
            }
        }
    }

    private static void activate(Transaction transaction, RouteTable table, Service service) {
        if (!ProxyResolver.isInactive(service.getSpec())) {
            return;
        }
        Service updated = service.toBuilder()
                .setPreviousSpec(service.getSpec())
                .setPreviousSpecVersion(service.getSpecVersion())
                .setSpec(ProxyResolver.accepted(transaction.state(), table, service))
                .setSpecVersion(service.getMeta().getVersion())
                .clearUpdateStatus()
                .build();
        table.addRoutesOf(transaction.put(Kind.SERVICE, updated));
    }

    static CommandException invalid(String message) {
        return new CommandException(Code.INVALID_ARGUMENT, ControlCharacters.escape(message));
    }
}
