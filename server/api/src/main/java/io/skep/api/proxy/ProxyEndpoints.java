package io.skep.api.proxy;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.StatusEntry;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.common.NodeCondition;
import io.skep.control.explain.CertificateFindings;
import io.skep.control.explain.ClusterStatus;
import io.skep.control.explain.FindingSubjects;
import io.skep.control.explain.ProxyStatus;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.proxy.RouteTable;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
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
    private static final String PATH = "/skep/proxy";
    private static final Set<String> CONDITIONS =
            Set.of(NodeCondition.Type.PROXY.id(), NodeCondition.Type.DASHBOARD.id());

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
        router.add("GET", PATH, _ -> status());
        router.add("POST", PATH, call -> update(read(call.json())));
        router.add("DELETE", PATH, _ -> update(UpdateProxy.getDefaultInstance()));
        router.add(
                "POST",
                PATH + "/routes",
                call -> update(UpdateProxy.newBuilder()
                        .setOnlyRoutes(true)
                        .addPutRoutes(RoutingJson.route(call.json()))
                        .build()));
        router.add(
                "DELETE",
                PATH + "/routes",
                call -> update(UpdateProxy.newBuilder()
                        .setOnlyRoutes(true)
                        .addRemoveRoutes(call.query("name"))
                        .build()));
    }

    private static UpdateProxy read(JsonIn in) {
        UpdateProxy.Builder change = UpdateProxy.newBuilder().setEnabled(true).addAllAccept(in.texts("Accept"));
        if (in.has("HTTPPort")) {
            change.setHttpPort(in.number32("HTTPPort"));
        }
        RoutingJson.read(in, change);
        if (in.has("HTTPSPort")) {
            change.setHttpsPort(in.number32("HTTPSPort"));
        }
        if (in.has("RequestLog")) {
            change.setRequestLog(in.flag("RequestLog"));
        }
        if (in.has("LANDomain")) {
            change.setLanDomain(in.text("LANDomain"));
        }
        if (in.has("LANSubnets")) {
            change.setLanSubnets(UpdateProxy.Subnets.newBuilder().addAllSubnets(in.texts("LANSubnets")));
        }
        return change.build();
    }

    private Reply update(UpdateProxy change) {
        asCaller.execute(command -> command.setUpdateProxy(change));
        return status();
    }

    private Reply status() {
        ClusterAccess cluster = unfiltered.cluster();
        ClusterState state = cluster.lastKnownState();
        ClusterState visible = authorizedView.apply(state);
        ProxySettings settings = RouteTable.settings(state);
        ProxyStatus status = new ProxyStatus(state, visible, cluster.now());
        List<Node> nodes = visible.nodes().values().stream()
                .filter(node -> settings.getEnabled()
                        && node.getStatus().getState() == NodeStatus.State.READY
                        && NodeCapabilities.runsProxy(node))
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
        return Reply.json(JsonOut.object(out -> {
            out.flag("Enabled", settings.getEnabled());
            out.number("HTTPPort", settings.getHttpPort());
            out.number("HTTPSPort", settings.getHttpsPort());
            RoutingJson.write(out, settings);
            out.text("LANDomain", settings.getLanDomain());
            out.texts("LANSubnets", settings.getLanSubnetsList());
            out.texts("SourceSubnets", status.sourceSubnets());
            out.text("Dashboard", settings.getDashboardHost());
            out.flag("DashboardPublic", settings.getDashboardPublic());
            out.flagOrOmit("RequestLog", settings.getRequestLog());
            out.texts("Nodes", nodes.stream().map(DisplayFormat::name).toList());
            out.array("Routes", status.routes(), (item, route) -> write(item, status, route));
            out.tree(
                    "Findings",
                    JsonEncoder.tree(findings.stream().map(StatusEntry::of).toList()));
        }));
    }

    private static Stream<Finding> conditions(Node node) {
        return node.getDescription().getConditionsList().stream()
                .filter(condition -> CONDITIONS.contains(condition.getType()))
                .map(condition -> ClusterStatus.finding(FindingSubjects.of(node), condition));
    }

    private static void write(JsonOut out, ProxyStatus status, ProxyRoute route) {
        out.text("URL", status.url(route));
        out.text("Host", route.getHost());
        out.text("Path", route.getPath());
        out.text("Access", route.getLanOnly() ? "lan" : "public");
        out.flag("Dashboard", route.getDashboard());
        out.text("ServiceID", route.getServiceId());
        out.text("Service", route.getServiceName());
        out.number("Port", route.getPort());
        RoutingJson.write(out, route);
        out.number("RunningTasks", status.runningTasks(route));
        CertificateFindings.Report certificate = status.certificate(route);
        out.text("Certificate", certificate.summary());
        out.text("CertificateProblem", certificate.problem());
        out.flag("CertificateRetryable", certificate.isRetryable());
    }
}
