package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.Explanation;
import io.skep.common.NodeCondition;
import io.skep.control.model.Nodes;
import io.skep.control.network.proxy.RouteProbes;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.project.Project;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.ProxyRoute;
import io.skep.wire.Service;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Explains an HTTPS name, for {@code skep why}: as its service, or by its device's probes. */
public final class RouteExplainer {
    private static final Pattern URL = Pattern.compile("(?:https?:/+)?([^/:]+?)\\.?(?::[0-9]+)?(/[^?#]*)?(?:[?#].*)?");

    private final ClusterState state;
    private final ClusterState visible;
    private final Instant now;

    /** @param visible the caller's view; only its objects are named */
    public RouteExplainer(ClusterState state, ClusterState visible, Instant now) {
        this.state = state;
        this.visible = visible;
        this.now = now;
    }

    /** Returns the route of a URL or a name. Without a path, any route of the name will do. */
    public @Nullable ProxyRoute find(String reference) {
        Matcher parts = URL.matcher(reference);
        if (!parts.matches()) {
            return null;
        }
        String name = parts.group(1).toLowerCase(Locale.ROOT);
        String host = RouteTable.of(state).hosts().contains(name) ? name : name.replaceFirst("^[^.]+", "*");
        String path = parts.group(2);
        List<ProxyRoute> routes = new ProxyStatus(state, visible, now)
                .routes().stream().filter(route -> route.getHost().equals(host)).toList();
        return (path == null
                        ? routes.reversed().stream()
                        : routes.stream().filter(route -> (path + "/").startsWith(route.getPath() + "/")))
                .findFirst()
                .orElse(null);
    }

    public Explanation explain(ProxyRoute route) {
        Service service = state.services().get(route.getServiceId());
        if (service != null) {
            return new Explainer(state, visible, now).explain(service);
        }
        if (route.hasProject()) {
            return new ProjectExplainer(state, visible, now)
                    .explain(Project.named(state, RouteTable.projectOf(route)).getFirst());
        }
        String name = RouteProbes.name(route);
        ProxyStatus status = new ProxyStatus(state, visible, now);
        FindingCollector findings = new FindingCollector();
        boolean failing = false;
        for (Finding finding : status.findings()) {
            if (finding.subject().equals(DeviceHealth.subject(name))) {
                findings.add(name, finding);
                failing = true;
            } else if (finding.code() == FindingCode.PROXY_UNREACHABLE) {
                findings.add("node " + finding.subject().name(), finding);
            }
        }
        ProbeFindings.explain(state, visible, each -> each.getRoute().equals(name), findings);
        failing |= addConditions(route, findings);
        findings.add(
                status.url(route),
                Finding.of(
                        FindingCode.PROXY_ROUTED,
                        "for " + (route.getLanOnly() ? "LAN" : "all") + " clients; certificate: "
                                + status.certificate(route).summary()));
        String target = route.getDashboard()
                ? "the dashboard"
                : route.getUrl().isEmpty() ? route.getOptions().getRedirect() : route.getUrl();
        String probed = RouteProbes.ofDevices(state).containsKey(name) ? "" : ", which is not probed";
        return new Explanation(
                "route",
                name,
                name,
                "leads to " + target + (failing ? ", but requests fail" : probed),
                findings.list());
    }

    /** Adds the proxies' conditions about a name, and returns whether there are any. */
    private boolean addConditions(ProxyRoute route, FindingCollector findings) {
        boolean found = false;
        for (Node node : visible.nodes().values()) {
            for (NodeConditionReport condition : ClusterConditions.of(visible, node)) {
                if (Nodes.isReady(node) && isAbout(condition, route)) {
                    findings.add(
                            "node " + DisplayFormat.name(node),
                            ClusterStatus.finding(FindingSubjects.of(node), condition));
                    found = true;
                }
            }
        }
        return found;
    }

    private static boolean isAbout(NodeConditionReport condition, ProxyRoute route) {
        return condition.getType().equals(NodeCondition.Type.DEVICE_ROUTE.id())
                ? condition.getSubject().equals(RouteProbes.name(route))
                : condition.getType().equals(NodeCondition.Type.PROXY.id())
                        && condition.getSubject().split("[ /]", 2)[0].equals(route.getHost());
    }
}
