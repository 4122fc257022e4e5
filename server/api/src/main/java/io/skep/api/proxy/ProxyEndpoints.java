package io.skep.api.proxy;

import io.skep.api.backend.WideningGuard;
import io.skep.api.http.Call;
import io.skep.api.http.Router;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.StatusEntry;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.proxy.ProxyChange;
import io.skep.apitypes.proxy.ProxyDetails;
import io.skep.common.NodeCondition;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.status.explain.CertificateFindings;
import io.skep.control.status.explain.ClusterStatus;
import io.skep.control.status.explain.FindingSubjects;
import io.skep.control.status.explain.ProxyStatus;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ClusterProvider;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import io.skep.wire.UpdateProxy;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** {@code /skep/proxy}: the HTTPS proxy's settings and routes. A Skep extension. The status needs no quorum. */
public final class ProxyEndpoints {

    private static final Set<String> CONDITIONS = Set.of(
            NodeCondition.Type.PROXY.id(), NodeCondition.Type.DASHBOARD.id(), NodeCondition.Type.DEVICE_ROUTE.id());

    private final ClusterProvider asCaller;
    private final ClusterProvider unfiltered;
    private final UnaryOperator<ClusterState> authorizedView;
    private final BiFunction<ClusterState, Hint, Hint> callerHints;

    /**
     * Creates the endpoints.
     *
     * @param unfiltered provides the certificates, and the hidden services that a route may conflict with
     * @param authorizedView filters a state for the caller
     * @param callerHints adapts a hint to the caller's permissions
     */
    public ProxyEndpoints(
            ClusterProvider asCaller,
            ClusterProvider unfiltered,
            UnaryOperator<ClusterState> authorizedView,
            BiFunction<ClusterState, Hint, Hint> callerHints) {
        this.asCaller = asCaller;
        this.unfiltered = unfiltered;
        this.authorizedView = authorizedView;
        this.callerHints = callerHints;
    }

    public void addTo(Router router) {
        router.add(HttpsProxyRoutes.STATUS, _ -> status());
        router.add(HttpsProxyRoutes.ENABLE, call -> update(call.raw(), read(call.body())));
        router.add(HttpsProxyRoutes.DISABLE, call -> update(call.raw(), UpdateProxy.getDefaultInstance()));
        router.add(
                HttpsProxyRoutes.PUT_ROUTE,
                call -> update(
                        call.raw(),
                        UpdateProxy.newBuilder()
                                .setOnlyRoutes(true)
                                .addPutRoutes(RoutingJson.route(call.body()))
                                .build()));
        router.add(
                HttpsProxyRoutes.REMOVE_ROUTE,
                call -> update(
                        call.raw(),
                        UpdateProxy.newBuilder()
                                .setOnlyRoutes(true)
                                .addRemoveRoutes(call.query().name())
                                .build()));
    }

    private static UpdateProxy read(ProxyChange in) {
        UpdateProxy.Builder change = UpdateProxy.newBuilder().setEnabled(true).addAllAccept(in.accept());
        if (in.httpPort() != null) {
            change.setHttpPort(in.httpPort());
        }
        RoutingJson.read(in, change);
        if (in.httpsPort() != null) {
            change.setHttpsPort(in.httpsPort());
        }
        if (in.requestLog() != null) {
            change.setRequestLog(in.requestLog());
        }
        if (in.lanDomain() != null) {
            change.setLanDomain(in.lanDomain());
        }
        if (in.lanSubnets() != null) {
            change.setLanSubnets(UpdateProxy.Subnets.newBuilder().addAllSubnets(in.lanSubnets()));
        }
        return change.build();
    }

    private ProxyDetails update(Call call, UpdateProxy change) {
        WideningGuard.execute(asCaller, call, command -> command.setUpdateProxy(change));
        return status();
    }

    private ProxyDetails status() {
        ClusterAccess cluster = unfiltered.cluster();
        ClusterState state = cluster.lastKnownState();
        ClusterState visible = authorizedView.apply(state);
        ProxySettings settings = RouteTable.settings(state);
        ProxyStatus status = new ProxyStatus(state, visible, cluster.now());
        List<Node> nodes = visible.nodes().values().stream()
                .filter(node -> settings.getEnabled() && Nodes.isReady(node) && NodeCapabilities.runsProxy(node))
                .sorted(Comparator.comparing(DisplayFormat::name))
                .toList();
        List<Finding> findings = Stream.of(
                        status.findings().stream(),
                        status.failingBackends().stream(),
                        nodes.stream().flatMap(ProxyEndpoints::conditions))
                .flatMap(some -> some)
                .map(finding -> finding.withHints(hint -> callerHints.apply(state, hint)))
                .sorted(Finding.ORDER)
                .toList();
        return new ProxyDetails(
                settings.getEnabled(),
                settings.getHttpPort(),
                settings.getHttpsPort(),
                settings.getOutsidePort(),
                RoutingJson.describe(settings.getTunnel()),
                RouteTable.settings(visible).getExternalRoutesList().stream()
                        .map(RoutingJson::describe)
                        .toList(),
                settings.getLanDomain(),
                settings.getLanSubnetsList(),
                status.sourceSubnets(),
                settings.getDashboardHost(),
                settings.getDashboardPublic(),
                settings.getRequestLog(),
                nodes.stream().map(DisplayFormat::name).toList(),
                status.routes().stream().map(route -> describe(status, route)).toList(),
                ExposureJson.describe(state, visible),
                findings.stream().map(StatusEntry::of).toList());
    }

    private static Stream<Finding> conditions(Node node) {
        return node.getDescription().getConditionsList().stream()
                .filter(condition -> CONDITIONS.contains(condition.getType()))
                .map(condition -> ClusterStatus.finding(FindingSubjects.of(node), condition));
    }

    private static ProxyDetails.Route describe(ProxyStatus status, ProxyRoute route) {
        CertificateFindings.Report certificate = status.certificate(route);
        return new ProxyDetails.Route(
                status.url(route),
                route.getHost(),
                route.getPath(),
                route.getLanOnly() ? ProxyDetails.Access.LAN : ProxyDetails.Access.PUBLIC,
                route.getDashboard(),
                route.getServiceId(),
                route.getServiceName(),
                route.getPort(),
                route.getUrl(),
                route.getOptions().getRedirect(),
                RoutingJson.options(route.getOptions()),
                status.runningTasks(route),
                certificate.summary(),
                certificate.problem(),
                certificate.finding() == null ? null : certificate.finding().code(),
                certificate.isRetryable());
    }
}
