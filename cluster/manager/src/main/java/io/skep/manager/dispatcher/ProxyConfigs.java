package io.skep.manager.dispatcher;

import io.skep.common.label.StackLabels;
import io.skep.control.access.login.AppLogins;
import io.skep.control.access.login.DashboardBackends;
import io.skep.control.access.login.UserApps;
import io.skep.control.deployment.isolation.StackIsolation;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.network.certificate.CertificateSources;
import io.skep.control.network.certificate.ServedCertificates;
import io.skep.control.network.proxy.HostBackends;
import io.skep.control.network.proxy.MovingPaths;
import io.skep.control.network.proxy.RouteProbes;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Kind;
import io.skep.wire.Node;
import io.skep.wire.ProxyConfig;
import io.skep.wire.ProxyConfigUpdate;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxyRouteOrBuilder;
import io.skep.wire.RouteProbe;
import io.skep.wire.ServedCertificate;
import io.skep.wire.Service;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Builds the proxy's configuration once per change, for all sessions of a manager. Thread-safe. */
final class ProxyConfigs {
    private static final List<Kind<?>> SOURCES = List.of(
            Kind.CLUSTER,
            Kind.NODE,
            Kind.SERVICE,
            Kind.SECRET,
            Kind.PROXY_CERTIFICATE,
            Kind.STACK_UPDATE,
            Kind.DASHBOARD_LOGIN);

    /** The tables that the configuration was built from. They are immutable, and compared by identity. */
    private List<?> tables = List.of();

    private ProxyConfig config = ProxyConfig.getDefaultInstance();

    /** Returns whether a commit may change the configuration. */
    static boolean isAffectedBy(Commit commit) {
        boolean enabled = RouteTable.settings(commit.before()).getEnabled()
                || RouteTable.settings(commit.after()).getEnabled();
        return enabled
                && (!tables(commit.before()).equals(tables(commit.after()))
                        || commit.events().stream()
                                .anyMatch(event -> HostBackends.isAffectedBy(commit.after(), event)));
    }

    private static List<?> tables(ClusterState state) {
        return SOURCES.stream().<Object>map(state::table).toList();
    }

    /** Returns the configuration for a node, or null if it runs no proxy and so must not get the keys. */
    @Nullable
    ProxyConfig of(ClusterState state, Node node) {
        if (!RouteTable.settings(state).getEnabled() || !NodeCapabilities.runsProxy(node)) {
            return null;
        }
        return current(state);
    }

    private static boolean isOnHost(ProxyRouteOrBuilder route) {
        return route.getDirect() && !route.getServiceId().isEmpty() && !route.hasProject();
    }

    private boolean hasStaleAddresses(ClusterState state) {
        return config.getRoutesList().stream()
                .anyMatch(route -> isOnHost(route)
                        && !route.getAddressesList().equals(HostBackends.addresses(state, route.getServiceId())));
    }

    private synchronized ProxyConfig current(ClusterState state) {
        List<?> latest = tables(state);
        if (!latest.equals(tables) || hasStaleAddresses(state)) {
            ProxyConfig built = build(state);
            // The same instance makes each session's comparison trivial.
            config = built.equals(config) ? config : built;
            tables = latest;
        }
        return config;
    }

    private static ProxyConfig build(ClusterState state) {
        RouteTable routes = RouteTable.of(state);
        ProxyConfig.Builder config = ProxyConfig.newBuilder()
                .setSettings(RouteTable.settings(state))
                .addAllRoutes(MovingPaths.addTo(state, routes.routes()))
                .setLogins(AppLogins.of(state, routes))
                .addAllCertificates(ServedCertificates.of(state, routes))
                .addAllLocalNames(LocalProxyNames.all(state, routes))
                .setAcmeThumbprint(ServedCertificates.acmeThumbprint(state));
        ServedCertificates.acmeTokens(state).ifPresent(config::setAcmeTokens);
        CertificateSources.privateCa(state).ifPresent(root -> config.setRootPemBytes(root.getCertificate()));
        config.setProbeKey(RouteProbes.key(state));
        Map<String, Map<String, RouteProbe>> probes = new HashMap<>();
        UserApps apps = new UserApps(state);
        for (ProxyRoute.Builder route : config.getRoutesBuilderList()) {
            Service service = state.services().get(route.getServiceId());
            RouteProbe probe = probes.computeIfAbsent(
                            route.getServiceId(),
                            _ -> service == null ? RouteProbes.ofDevices(state) : RouteProbes.of(state, service))
                    .get(RouteProbes.name(route));
            if (probe != null) {
                route.setProbe(probe);
            }
            if (service != null) {
                route.setStack(service.getSpec().getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, ""));
            }
            route.setMaintenance(route.getMaintenance() || StackIsolation.isInMaintenance(state, route.getServiceId()));
            apps.restrict(route);
            if (isOnHost(route)) {
                route.addAllAddresses(HostBackends.addresses(state, route.getServiceId()));
            }
        }
        if (!config.getSettings().getDashboardHost().isEmpty()) {
            config.setDashboard(DashboardBackends.of(state));
        }
        return config.build();
    }

    /** Returns the update for a stream whose last message had the configuration {@code sent}, or none. */
    static ProxyConfigUpdate update(@Nullable ProxyConfig sent, ProxyConfig next) {
        if (next.equals(sent)) {
            return ProxyConfigUpdate.getDefaultInstance();
        }
        Map<String, ServedCertificate> known = new HashMap<>();
        if (sent != null) {
            sent.getCertificatesList().forEach(certificate -> known.put(certificate.getId(), certificate));
        }
        ProxyConfig.Builder config = next.toBuilder().clearCertificates();
        for (ServedCertificate certificate : next.getCertificatesList()) {
            config.addCertificates(
                    certificate.equals(known.get(certificate.getId()))
                            ? ServedCertificate.newBuilder()
                                    .setId(certificate.getId())
                                    .build()
                            : certificate);
        }
        return ProxyConfigUpdate.newBuilder().setConfig(config).build();
    }
}
