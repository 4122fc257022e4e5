package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.Times;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ControlCharacters;
import io.skep.common.text.ShellWords;
import io.skep.control.model.TaskPorts;
import io.skep.control.network.proxy.ProbeRing;
import io.skep.control.network.proxy.ProjectService;
import io.skep.control.network.proxy.RouteProbes;
import io.skep.control.network.proxy.RouteTable;
import io.skep.control.project.Project;
import io.skep.store.ClusterState;
import io.skep.wire.BackendFailure;
import io.skep.wire.ProjectContainer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * What is wrong with the containers of a project, by its node's last report and the probes of its names.
 *
 * @param faults the most severe first. One is critical if no container of its service works
 */
public record ProjectHealth(Project project, List<Finding> faults) {
    public static ProjectHealth of(ClusterState state, Project project, Instant now) {
        List<Finding> faults = new ArrayList<>();
        ProjectUpdateFindings updates = new ProjectUpdateFindings(project, now);
        for (ProjectService service : ProjectService.of(project)) {
            List<ProjectContainer> failing = service.containers().stream()
                    .filter(ProjectHealth::isFailing)
                    .toList();
            boolean works =
                    service.containers().stream().anyMatch(each -> Project.isUp(each) && !failing.contains(each));
            failing.forEach(container -> faults.add(updates.addTo(
                    fault(project, container, works ? Severity.WARNING : Severity.CRITICAL),
                    Times.of(container.getSince()))));
            if (failing.isEmpty()) {
                probeFault(state, service, now).ifPresent(fault -> faults.add(updates.addTo(fault, now)));
            }
        }
        faults.sort(Comparator.comparing(Finding::severity));
        return new ProjectHealth(project, faults);
    }

    public static boolean isFailing(ProjectContainer container) {
        return codeOf(container).isPresent();
    }

    private static Optional<FindingCode> codeOf(ProjectContainer container) {
        return switch (container.getState()) {
            case CRASH_LOOP -> Optional.of(FindingCode.PROJECT_CRASH_LOOP);
            case UNHEALTHY -> Optional.of(FindingCode.PROJECT_UNHEALTHY);
            case FAILED -> Optional.of(FindingCode.PROJECT_CONTAINER_FAILED);
            case PAUSED, STOPPED ->
                Optional.of(FindingCode.PROJECT_CONTAINER_FAILED).filter(_ -> container.getNeglected());
            case RUNNING, STARTING, COMPLETED, UNKNOWN, UNRECOGNIZED -> Optional.empty();
        };
    }

    private static Finding fault(Project project, ProjectContainer container, Severity severity) {
        String target = ShellWords.quote(project.qualifiedName()) + " " + container.getService();
        List<Hint> hints = new ArrayList<>(
                List.of(new Hint("check its logs", logsCommand(project.qualifiedName(), container.getService()))));
        switch (container.getState()) {
            case UNHEALTHY, PAUSED -> hints.add(new Hint("restart it", "skep app restart " + target));
            case FAILED, STOPPED ->
                hints.add(new Hint(
                        "start it again, or remove the container if it is no longer needed",
                        "skep app start " + target));
            default -> {}
        }
        return new Finding(
                        codeOf(container).orElseThrow(),
                        severity,
                        FindingSubjects.of(project),
                        label(project, container) + " " + describe(container),
                        List.of(),
                        hints)
                .withKey(container.getService() + " " + container.getNumber());
    }

    static String logsCommand(String project, String service) {
        return "skep app logs " + ShellWords.quote(project) + " " + service;
    }

    /** Returns a container's name within its project, which a recreation does not change. */
    static String label(Project project, ProjectContainer container) {
        return project.report().getStandalone()
                ? "its container"
                : container.getService() + (container.getNumber() > 1 ? "-" + container.getNumber() : "");
    }

    /** Returns a clause without a subject. */
    static String describe(ProjectContainer container) {
        String cause = container.getCause().isEmpty() ? "" : ": " + ControlCharacters.escape(container.getCause());
        return switch (container.getState()) {
            case RUNNING -> "is running";
            case STARTING -> "is starting";
            case UNHEALTHY -> "fails its health check";
            case PAUSED -> container.getNeglected() ? "has stayed paused" : "is paused";
            case STOPPED -> "is stopped" + cause;
            case COMPLETED -> "has exited with 0";
            case FAILED -> "has failed" + cause;
            case CRASH_LOOP -> "keeps failing" + cause;
            case UNKNOWN, UNRECOGNIZED -> "has a state that only a later release knows";
        };
    }

    private static Optional<Finding> probeFault(ClusterState state, ProjectService service, Instant now) {
        Project project = service.project();
        String id = service.id();
        List<BackendFailure> reports = !service.hasProbedRoute() && !service.hasDirectProbes()
                ? List.of()
                : ProbeVerdict.reports(state)
                        .filter(each -> each.getServiceId().equals(id))
                        .toList();
        if (reports.isEmpty() || service.container().getState() != ProjectContainer.State.RUNNING) {
            return Optional.empty();
        }
        ProbeRing ring = ProbeRing.of(state);
        Set<String> proxies = ProbeVerdict.proxies(state, ring);
        Map<String, Set<String>> expected = new TreeMap<>();
        RouteTable.of(state).routes().stream()
                .filter(route -> route.getServiceId().equals(id) && route.hasProbe())
                .forEach(route -> expected.put(RouteProbes.name(route), proxies));
        Set<String> neverPassed = reports.stream()
                .filter(each -> each.getDoubt() == BackendFailure.Doubt.NEVER_PASSED)
                .map(ProbeVerdict::target)
                .collect(Collectors.toSet());
        ring.ports(service).stream()
                .filter(port -> !port.getProbe().getAutomatic() || !neverPassed.contains(ProbeVerdict.target(port)))
                .forEach(port -> expected.put(ProbeVerdict.target(port), Set.of(port.getNodeId())));
        ProbeVerdict verdict = ProbeVerdict.of(reports, expected);
        if (verdict == null
                || verdict.harmless()
                || now.isBefore(Times.of(service.container().getSince())
                        .plus(
                                verdict.failure().getMaybeStarting()
                                        ? ProxyFaults.SLOW_START
                                        : TaskPorts.startGrace(0)))) {
            return Optional.empty();
        }
        boolean atPort = verdict.failure().getRoute().isEmpty();
        return Optional.of(new Finding(
                        FindingCode.PROJECT_UNREACHABLE,
                        verdict.isPartial() ? Severity.WARNING : Severity.CRITICAL,
                        FindingSubjects.of(project),
                        verdict.qualify(label(project, service.container()) + " "
                                + ProbeVerdict.describe(verdict.failure())
                                + (atPort
                                        ? " on its port " + verdict.failure().getPort() + "/tcp"
                                        : " at " + verdict.failure().getRoute())),
                        new Hint("check its logs", logsCommand(project.qualifiedName(), service.name())),
                        new Hint(
                                "restart it",
                                "skep app restart " + ShellWords.quote(project.qualifiedName()) + " " + service.name()),
                        new Hint(
                                "check that it listens on 0.0.0.0, on "
                                        + (atPort
                                                ? "that port"
                                                : verdict.failure().getSource() == BackendFailure.Source.PORT
                                                        ? "the port that its proxy uses"
                                                        : "the port of the label " + SkepLabel.PROXY_PORT.key()),
                                ""),
                        ProbeFindings.CHOOSE_PATH)
                .withKey(service.name() + " probe"));
    }

    boolean isStopped() {
        return faults.isEmpty() && project.containers().stream().noneMatch(Project::isUp);
    }
}
