package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskSockets;
import io.skep.control.model.TaskStates;
import io.skep.control.network.proxy.ProxyCommands;
import io.skep.control.network.proxy.ProxyResolver;
import io.skep.control.network.proxy.ProxyRules;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.IPAMConfig;
import io.skep.wire.Network;
import io.skep.wire.Node;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** The proxy's routes and problems, as far as a caller may see them. Nodes report their own problems as conditions. */
public final class ProxyStatus {
    private final ClusterState state;
    private final ClusterState visible;
    private final ProxySettings settings;
    private final RouteTable table;
    private final CertificateFindings certificates;
    private final Instant now;

    /**
     * Creates the status of one snapshot of the state.
     *
     * @param visible the caller's view; only its objects are named
     */
    public ProxyStatus(ClusterState state, ClusterState visible, Instant now) {
        this.state = state;
        this.visible = visible;
        this.settings = RouteTable.settings(state);
        this.table = RouteTable.of(state);
        this.certificates = new CertificateFindings(state, now);
        this.now = now;
    }

    /** Returns the subnets from which the proxy connects to tasks. */
    public List<String> sourceSubnets() {
        Network ingress = Lookups.ingress(state);
        return ingress == null
                ? List.of()
                : ingress.getIpam().getConfigsList().stream()
                        .map(IPAMConfig::getSubnet)
                        .toList();
    }

    /** Returns the routed services with unreachable tasks. {@code skep status} has them from {@link ClusterStatus}. */
    public List<Finding> failingBackends() {
        List<Finding> findings = new ArrayList<>();
        for (String id :
                routes().stream().map(ProxyRoute::getServiceId).distinct().toList()) {
            Service service = state.services().get(id);
            List<TaskOutage> outages = service == null
                    ? List.of()
                    : ServiceHealth.of(state, service, now).outages();
            if (service != null && !outages.isEmpty()) {
                findings.add(warning(
                        FindingCode.PROXY_BACKEND_FAILING,
                        FindingSubjects.of(service),
                        DisplayFormat.name(outages.getFirst().task()) + " "
                                + outages.getFirst().faults().getFirst().message(),
                        new Hint(
                                "see what it listens on",
                                "skep why " + ShellWords.quote(DisplayFormat.serviceName(service)))));
            }
        }
        return findings;
    }

    public List<ProxyRoute> routes() {
        return table.routes().stream().filter(this::isVisible).toList();
    }

    private boolean isVisible(ProxyRoute route) {
        if (route.hasProject()) {
            Node node = visible.nodes().get(route.getProject().getNodeId());
            return node != null && node.hasProjectNames();
        }
        // A view has all devices or none.
        return route.getServiceId().isEmpty()
                ? route.getDashboard() || RouteTable.settings(visible).getExternalRoutesCount() > 0
                : visible.services().get(route.getServiceId()) != null;
    }

    public String url(ProxyRoute route) {
        return table.url(route);
    }

    public CertificateFindings.Report certificate(ProxyRoute route) {
        return certificates.of(route.getHost());
    }

    /** Counts the running tasks that the proxy can reach. */
    public long runningTasks(ProxyRoute route) {
        if (route.hasProject()) {
            return route.getProject().getContainerId().isEmpty()
                            || Nodes.isLost(state, route.getProject().getNodeId())
                    ? 0
                    : 1;
        }
        return state.tasksOfService(route.getServiceId()).stream()
                .filter(task -> TaskStates.isServing(task)
                        && (route.getDirect() || task.getSpec().getProxyPort() != 0))
                .count();
    }

    public List<Finding> findings() {
        if (!settings.getEnabled()) {
            return List.of();
        }
        List<Finding> findings = new ArrayList<>();
        for (Service service : visible.services().values()) {
            if (ProxyResolver.isInactive(service.getSpec())) {
                findings.add(inactive(service));
            }
            // An automatic rollback is not validated.
            int port = ProxyResolver.publishedProxyPort(settings, service);
            if (port != 0) {
                findings.add(warning(
                                FindingCode.PROXY_PORT_PUBLISHED,
                                FindingSubjects.of(service),
                                "it publishes port " + port + ", which the HTTPS proxy needs",
                                new Hint("publish another port", ""))
                        .withKey("port"));
            }
        }
        for (RouteTable.Conflict conflict : table.conflicts()) {
            if (isVisible(conflict.route())) {
                findings.add(warning(
                                FindingCode.PROXY_ROUTE_CONFLICT,
                                FindingSubjects.of(conflict.route()),
                                url(conflict.route()) + " is already in use by " + owner(conflict.winner()),
                                new Hint("choose another name in the label " + SkepLabel.PROXY_HOST.key(), ""))
                        .withKey(url(conflict.route())));
            }
        }
        for (ProxyRoute route : routes()) {
            certificate(route)
                    .findingFor(FindingSubjects.of(route), route.getHost())
                    .ifPresent(findings::add);
        }
        findings.addAll(ProbeFindings.of(state, visible, routes(), now));
        findings.addAll(certificates.withoutRoutes(visible));
        for (Node node : visible.nodes().values()) {
            String domain = ProxyCommands.lanDomain(node);
            if (!domain.isEmpty() && !domain.equals(settings.getLanDomain())) {
                findings.add(warning(
                        FindingCode.PROXY_LAN_DOMAIN_DIFFERS,
                        FindingSubjects.of(node),
                        "its LAN domain is " + domain + ", but the proxy's is " + settings.getLanDomain()
                                + ", so new names under " + domain + " are not limited to LAN clients",
                        new Hint(
                                "change lan-domain on the node, or the proxy's",
                                "skep proxy up --lan-domain " + domain)));
            }
        }
        return findings;
    }

    private Finding inactive(Service service) {
        String noRoute = "it has no HTTPS route: ";
        String accept = "skep proxy up --accept " + ShellWords.quote(DisplayFormat.serviceName(service));
        try {
            List<String> hosts = ProxyRules.hosts(ProxyResolver.accepted(state, table, service));
            return warning(
                    FindingCode.PROXY_ROUTE_NOT_ACCEPTED,
                    FindingSubjects.of(service),
                    noRoute + "it requested " + String.join(", ", hosts) + " while the proxy was off",
                    new Hint("check the names, and accept them", accept));
        } catch (CommandException e) {
            // The text of a conflict names the other service, which may be hidden from the caller.
            String reason = e.code() == Code.ALREADY_EXISTS ? "one of its names is already in use" : e.text();
            return warning(
                    FindingCode.PROXY_ROUTE_INVALID,
                    FindingSubjects.of(service),
                    noRoute + reason,
                    new Hint("correct its labels, and accept them", accept));
        }
    }

    private String owner(ProxyRoute route) {
        return isVisible(route) ? RouteTable.owner(route) : "another service";
    }

    private static Finding warning(FindingCode code, Subject subject, String message, Hint hint) {
        return new Finding(code, Severity.WARNING, subject, message, hint);
    }

    /** Adds the routes of a service that has the host label, and their problems. */
    void explain(Service service, FindingCollector collector) {
        String name = DisplayFormat.serviceName(service);
        if (!settings.getEnabled()) {
            collector.add(
                    name,
                    Finding.of(
                            FindingCode.PROXY_OFF,
                            "it has no HTTPS route: the proxy is off",
                            new Hint("start it", "skep proxy up")));
        }
        for (Finding finding : findings()) {
            if (finding.code() == FindingCode.PROXY_UNREACHABLE) {
                collector.add("node " + finding.subject().name(), finding);
            } else if (finding.subject().id().equals(service.getId())) {
                collector.add(name, finding);
            }
        }
        String failing = explainBackend(service, collector) ? ", but requests fail" : "";
        for (ProxyRoute route : routes()) {
            if (route.getServiceId().equals(service.getId())) {
                collector.add(
                        url(route),
                        Finding.of(
                                FindingCode.PROXY_ROUTED,
                                "routed to port " + route.getPort() + " for "
                                        + (route.getLanOnly() ? "LAN" : "all") + " clients" + failing
                                        + "; certificate: "
                                        + certificate(route).summary()));
            }
        }
    }

    /** Adds the symptoms of tasks that may still be starting, and returns whether all running tasks fail. */
    private boolean explainBackend(Service service, FindingCollector collector) {
        ProxyFaults proxy = new ProxyFaults(state, service, now);
        List<Task> running = state.tasksOfService(service.getId()).stream()
                .filter(task -> TaskStates.isServing(task) && !TaskStates.isStopped(state, task))
                .toList();
        int failing = 0;
        for (Task task : running) {
            ProxyFaults.Symptom symptom = proxy.symptom(task);
            TaskOutage outage = TaskOutage.of(state, task, proxy, now);
            if (symptom != null && outage == null) {
                TaskSockets sockets = TaskSockets.of(task);
                collector.add(
                        DisplayFormat.name(task),
                        Finding.of(
                                FindingCode.PROXY_BACKEND_STARTING,
                                "may still be starting: it " + symptom.fault().message()
                                        + (sockets == null ? "" : "; it " + sockets.describe()),
                                symptom.fault().hints()));
            }
            failing += (symptom != null && !symptom.partial()) || (outage != null && !outage.partial()) ? 1 : 0;
        }
        return failing > 0 && failing == running.size();
    }
}
