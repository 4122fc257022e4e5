package io.skep.control.access;

import io.skep.common.label.SkepLabel;
import io.skep.common.network.ProxySyntax;
import io.skep.control.model.StackUpdates;
import io.skep.control.network.certificate.KeyHolders;
import io.skep.control.network.proxy.FormerServices;
import io.skep.control.network.proxy.ProxyLabels;
import io.skep.control.network.proxy.ProxyResolver;
import io.skep.control.network.proxy.ProxyRules;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.AccessRule;
import io.skep.wire.FormerService;
import io.skep.wire.HostOptions;
import io.skep.wire.ProxyRule;
import io.skep.wire.ProxySettings;
import io.skep.wire.ProxySpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateStatus;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Restricts the HTTPS names of an operator's service. A new one needs a grant, and must not belong to another owner,
 * not even with another path: all paths of a name share their cookies.
 */
final class ProxyNamePolicy {
    private final ClusterState state;
    private final CallerPermissions rights;

    ProxyNamePolicy(ClusterState state, CallerPermissions rights) {
        this.state = state;
        this.rights = rights;
    }

    /**
     * Returns why a name is denied, or null.
     *
     * @param current the service before the update, which may keep a route on a name that an administrator shared
     */
    @Nullable
    String denial(ServiceSpec spec, @Nullable Service current) {
        ProxySpec wanted = ProxyResolver.requested(state, spec, current);
        ServiceSpec before = current == null ? ServiceSpec.getDefaultInstance() : current.getSpec();
        boolean keptOnHost = before.getProxy().getHostPort() != 0
                && ProxyResolver.isOnHost(state, before)
                && ProxyLabels.of(spec).equals(ProxyLabels.of(before))
                && spec.getEndpoint().getPortsList().equals(before.getEndpoint().getPortsList());
        if (wanted.getHostsCount() > 0 && !keptOnHost && ProxyResolver.isOnHost(state, spec)) {
            return "a route on the network host leads to a port of a node; only an administrator can set or change it";
        }
        for (ProxyRule rule : ProxyRules.of(wanted)) {
            for (String host : rule.getHostsList()) {
                String lanName = RouteTable.withoutLanDomain(state, host);
                if (!isGranted(host, lanName) && !isOwn(spec, host, rule.getPath())) {
                    return "it requests the name " + host + " with the label " + SkepLabel.PROXY_HOST.key()
                            + Grants.hint("name", host);
                }
                if (!ProxyRules.has(before.getProxy(), host, rule.getPath()) && hasOtherOwner(host, lanName)) {
                    return "the name " + host
                            + " belongs to a service outside your operator scope; choose another name";
                }
            }
        }
        return null;
    }

    /** Returns whether the spec's app has a route, or had it when one of its services was removed. */
    private boolean isOwn(ServiceSpec spec, String host, String path) {
        return Stream.concat(
                        StackUpdates.services(state, StackUpdates.stackOf(spec.getAnnotations())).stream()
                                .map(Service::getSpec)
                                .filter(other ->
                                        rights.roleFor(other.getAnnotations()).getNumber()
                                                >= AccessRule.Role.OPERATOR_VALUE),
                        FormerServices.of(state, spec).stream()
                                .filter(FormerService::getRemoved)
                                .map(FormerService::getSpec)
                                .filter(former -> FormerServices.servesSameData(spec, former)
                                        || former.getAnnotations()
                                                .getName()
                                                .equals(spec.getAnnotations().getName())))
                .anyMatch(own -> ProxyRules.has(own.getProxy(), host, path));
    }

    private static boolean overlaps(List<String> hosts, String host) {
        return hosts.stream().anyMatch(other -> ProxySyntax.overlap(host, other));
    }

    /** Returns why a task may not get the keys of its names, or null. Unlike a route, a key is never shared. */
    @Nullable
    String keyDenial(HostOptions options) {
        for (String host : options.getTlsNamesList()) {
            String lanName = RouteTable.withoutLanDomain(state, host);
            String request = "it requests the key of " + host + " with the label " + SkepLabel.TLS_NAMES.key();
            if (ProxySyntax.isWildcard(host)) {
                return request + ", and a wildcard's key requires the admin role";
            }
            if (!isGranted(host, lanName)) {
                return request + Grants.hint("name", host);
            }
            if (hasOtherOwner(host, lanName)
                    || host.equals(RouteTable.settings(state).getDashboardHost())) {
                return request + ", but that name is in use outside your operator scope; choose another name";
            }
        }
        return null;
    }

    private boolean isGranted(String host, String lanName) {
        return isGranted(host) || (!lanName.isEmpty() && (isGranted(lanName) || rights.allows("name", "*")));
    }

    private boolean isGranted(String name) {
        return rights.allows("name", name)
                || rights.granted("name")
                        .anyMatch(grant -> grant.startsWith("*.")
                                && name.endsWith(grant.substring(1).toLowerCase(Locale.ROOT)));
    }

    /** A name stays reserved while an update that drops it may still be rolled back automatically. */
    private boolean hasOtherOwner(String host, String lanName) {
        for (Service service : state.services().values()) {
            ServiceSpec other = service.getSpec();
            boolean updating = service.getUpdateStatus().getState() == UpdateStatus.UpdateState.UPDATING;
            boolean uses = overlaps(ProxyRules.hosts(other), host)
                    || KeyHolders.names(other).contains(host)
                    || (ProxySyntax.isWildcard(host) && overlaps(KeyHolders.names(other), host))
                    || (updating && overlaps(ProxyRules.hosts(service.getPreviousSpec()), host))
                    || (!lanName.isEmpty() && LanNamePolicy.hasName(other, lanName));
            if (uses && rights.roleFor(other.getAnnotations()).getNumber() < AccessRule.Role.OPERATOR_VALUE) {
                return true;
            }
        }
        ProxySettings settings = RouteTable.settings(state);
        return (ProxySyntax.isWildcard(host) && ProxySyntax.overlap(host, settings.getDashboardHost()))
                || settings.getExternalRoutesList().stream()
                        .anyMatch(route -> overlaps(route.getRule().getHostsList(), host))
                || state.nodes().values().stream()
                        .flatMap(node -> node.getProjectNames().getClaimsList().stream())
                        .anyMatch(claim -> overlaps(claim.getRule().getHostsList(), host));
    }
}
