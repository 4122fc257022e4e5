package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.NodeCondition;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.FirewallAdvice;
import io.skep.common.text.ShellWords;
import io.skep.control.model.Nodes;
import io.skep.control.network.proxy.ProbeLabel;
import io.skep.control.network.proxy.RouteProbes;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Source;
import io.skep.wire.Node;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ProxySettings;
import io.skep.wire.Service;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The results of probes that are not about a task: notices, devices, the proxies' own ports, and clients' errors. */
final class ProbeFindings {
    static final Hint CHOOSE_PATH = new Hint(
            "if the application works, set the label " + SkepLabel.PROBE.key() + " to a path that responds, or to off",
            "");

    private ProbeFindings() {}

    /** Returns a notice if a service's probes cannot tell whether it works. */
    static Optional<Finding> notice(ClusterState state, Service service) {
        ProbeVerdict verdict =
                service.getSpec().hasProxy() || ProbeLabel.isOn(service) ? ProbeVerdict.of(state, service) : null;
        return verdict == null || !verdict.harmless()
                ? Optional.empty()
                : Optional.of(new Finding(
                        FindingCode.PROBE_NEVER_PASSED,
                        Severity.NOTICE,
                        FindingSubjects.of(service),
                        "its start page responds with 500; no probe has passed yet, so that may be normal",
                        new Hint("check its logs", "skep logs " + ShellWords.quote(DisplayFormat.serviceName(service))),
                        CHOOSE_PATH));
    }

    /** @param routes those that the caller may see */
    static List<Finding> of(ClusterState state, ClusterState visible, List<ProxyRoute> routes, Instant now) {
        Map<String, ProxyRoute> byName = new TreeMap<>();
        routes.forEach(route -> byName.put(RouteProbes.name(route), route));
        List<Finding> findings = new ArrayList<>(listeners(state, visible));
        for (DeviceHealth device : DeviceHealth.all(state)) {
            if (device.fault() != null && byName.remove(device.name()) != null) {
                findings.add(device.fault());
            }
        }
        ProbeVerdict.reports(state)
                .filter(each -> each.getSource() == Source.CLIENTS)
                .map(BackendFailure::getRoute)
                .distinct()
                .flatMap(name -> Stream.ofNullable(byName.get(name)))
                .forEach(route -> clientErrors(state, route, now).ifPresent(findings::add));
        return findings;
    }

    private static Optional<Finding> clientErrors(ClusterState state, ProxyRoute route, Instant now) {
        String name = RouteProbes.name(route);
        Service service = state.services().get(route.getServiceId());
        if (service != null
                && (ProxyFaults.isInterrupted(state, service, now)
                        || ServiceHealth.of(state, service, now).state() != ServiceHealth.State.HEALTHY)) {
            return Optional.empty();
        }
        return Optional.of(new Finding(
                        FindingCode.PROXY_CLIENT_ERRORS,
                        Severity.WARNING,
                        route.getServiceId().isEmpty() ? DeviceHealth.subject(name) : FindingSubjects.of(route),
                        "it passes its probe, but clients' recent requests to " + name + " have failed",
                        route.getServiceId().isEmpty()
                                ? new Hint("to test more than its port, add its route again with --probe /", "")
                                : new Hint(
                                        "check its logs",
                                        route.hasProject()
                                                ? ProjectHealth.logsCommand(
                                                        FindingSubjects.of(route)
                                                                .name(),
                                                        route.getProject().getService())
                                                : "skep logs " + ShellWords.quote(route.getServiceName())))
                .withKey("clients " + name));
    }

    /** Returns a finding for each node whose proxy cannot be reached. A firewall may still admit clients. */
    static List<Finding> listeners(ClusterState state, ClusterState visible) {
        ProxySettings settings = RouteTable.settings(state);
        Map<String, List<BackendFailure>> byNode = ProbeVerdict.reports(state)
                .filter(each -> each.getSource() == Source.LISTENER && settings.getEnabled())
                .sorted(Comparator.comparingInt(BackendFailure::getPort))
                .collect(Collectors.groupingBy(BackendFailure::getViaNodeId, TreeMap::new, Collectors.toList()));
        List<Finding> findings = new ArrayList<>();
        byNode.forEach((id, failures) -> {
            Node node = visible.nodes().get(id);
            if (node != null && Nodes.isReady(node) && !reportsProxyDown(node, settings)) {
                findings.add(listener(state, node, failures));
            }
        });
        return findings;
    }

    private static boolean reportsProxyDown(Node node, ProxySettings settings) {
        List<String> subjects = List.of("", settings.getHttpPort() + "/tcp", settings.getHttpsPort() + "/tcp");
        return node.getDescription().getConditionsList().stream()
                .anyMatch(each ->
                        each.getType().equals(NodeCondition.Type.PROXY.id()) && subjects.contains(each.getSubject()));
    }

    private static Finding listener(ClusterState state, Node node, List<BackendFailure> failures) {
        List<FirewallAdvice.Port> ports = failures.stream()
                .map(each -> new FirewallAdvice.Port(each.getPort(), "tcp"))
                .distinct()
                .toList();
        // Some owners close the HTTP port on purpose.
        boolean needed = failures.stream()
                        .anyMatch(each ->
                                each.getPort() == RouteTable.settings(state).getHttpsPort())
                || RouteTable.of(state).routes().stream()
                        .anyMatch(route -> route.getOptions().getHttp());
        return new Finding(
                        FindingCode.PROXY_UNREACHABLE,
                        needed ? Severity.WARNING : Severity.NOTICE,
                        FindingSubjects.of(node),
                        "its HTTPS proxy " + ProbeVerdict.describe(failures.getLast()) + " on "
                                + ports.stream().map(Object::toString).collect(Collectors.joining(" and ")),
                        new Hint(
                                "if that node has a firewall, open it for clients and the other nodes, with one of these",
                                String.join("\n", FirewallAdvice.allowPorts(ports))),
                        new Hint("on that node, check the network", "skep doctor"))
                .withKey("listener");
    }

    /** Adds a line for each node through which a route's probe fails. */
    static void explain(
            ClusterState state, ClusterState visible, Predicate<BackendFailure> selected, FindingCollector collector) {
        ProbeVerdict.reports(state)
                .filter(selected.and(each -> each.getSource() == Source.ROUTE || each.getSource() == Source.PORT))
                .distinct()
                .forEach(each -> {
                    Node via = visible.nodes().get(each.getViaNodeId());
                    if (via != null) {
                        collector.add(
                                "node " + DisplayFormat.name(via),
                                Finding.of(
                                        FindingCode.PROBE_FAILED,
                                        "the probe fails there: "
                                                + (each.getRoute().isEmpty()
                                                        ? "port " + each.getPort()
                                                        : each.getRoute())
                                                + " " + ProbeVerdict.describe(each)));
                    }
                });
    }
}
