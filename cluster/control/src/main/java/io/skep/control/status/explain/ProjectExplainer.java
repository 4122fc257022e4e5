package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.status.Explanation;
import io.skep.common.text.ShellWords;
import io.skep.control.model.Nodes;
import io.skep.control.network.proxy.ProjectService;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.project.Project;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ProxyRoute;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;

/** Explains a project, for {@code skep why}. */
public final class ProjectExplainer {
    private final ClusterState state;
    private final ClusterState visible;
    private final Instant now;

    /** @param visible the caller's view; only its objects are named */
    public ProjectExplainer(ClusterState state, ClusterState visible, Instant now) {
        this.state = state;
        this.visible = visible;
        this.now = now;
    }

    public Explanation explain(Project project) {
        ProjectHealth health = ProjectHealth.of(state, project, now);
        ProxyStatus proxy = new ProxyStatus(state, visible, now);
        FindingCollector findings = new FindingCollector();
        String node = DisplayFormat.name(project.node());
        if (Nodes.isDown(project.node())) {
            findings.add(
                    "node " + node,
                    Finding.of(
                            FindingCode.NODE_UNAVAILABLE,
                            "it is down, so the following is its last report",
                            new Hint("see why", "skep why " + ShellWords.quote(node))));
        }
        Stream.of(
                        health.faults(),
                        ProjectFindings.ofRoutes(state, project),
                        new ProjectUpdateFindings(project, now).list(),
                        proxy.findings())
                .flatMap(List::stream)
                .filter(finding -> finding.subject().equals(FindingSubjects.of(project)))
                .forEach(finding -> findings.add(project.name(), finding));
        for (ProjectContainer container : project.containers()) {
            if (health.faults().stream()
                    .noneMatch(fault -> fault.key().equals(container.getService() + " " + container.getNumber()))) {
                findings.add(
                        container.getName(),
                        Finding.of(FindingCode.PROJECT_CONTAINER_STATE, "it " + ProjectHealth.describe(container)));
            }
        }
        if (!RouteTable.settings(state).getEnabled()
                && ProjectService.of(project).stream().anyMatch(ProjectService::wantsRoute)) {
            findings.add(
                    project.name(),
                    Finding.of(
                            FindingCode.PROXY_OFF,
                            "it has no HTTPS route: the proxy is off",
                            new Hint("start it", "skep proxy up")));
        }
        for (ProxyRoute route : proxy.routes()) {
            if (RouteTable.projectOf(route).equals(project.id())) {
                findings.add(
                        proxy.url(route),
                        Finding.of(
                                FindingCode.PROXY_ROUTED,
                                "routed to port " + route.getPort() + " of "
                                        + route.getProject().getService() + " for "
                                        + (route.getLanOnly() ? "LAN" : "all") + " clients; certificate: "
                                        + proxy.certificate(route).summary()));
            }
        }
        AppSignal signal = ObservedApp.of(state, project, new ProbeEvidence(state, now), now)
                .signal();
        String cause = signal.code() == FindingCode.SERVICE_STOPPED ? "it is stopped" : signal.cause();
        long up = project.containers().stream().filter(Project::isUp).count();
        return new Explanation(
                "project",
                project.id(),
                project.qualifiedName(),
                Nodes.isDown(project.node()) && !cause.isEmpty()
                        ? cause
                        : up + "/" + project.containers().size() + " containers running"
                                + (cause.isEmpty() ? "" : "; " + cause),
                findings.list());
    }
}
