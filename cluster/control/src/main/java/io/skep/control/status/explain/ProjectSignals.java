package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.AppState;
import io.skep.common.Times;
import io.skep.control.model.Nodes;
import io.skep.control.model.Shutdowns;
import io.skep.control.network.proxy.ProbeLabel;
import io.skep.control.network.proxy.ProjectService;
import io.skep.control.project.Project;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.ProjectContainer;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Derives the signals of a project's services from its {@link ProjectHealth}, which also decides its findings. */
final class ProjectSignals {
    private final Project project;
    private final ProbeEvidence probes;
    private final ProjectHealth health;
    private final @Nullable AppSignal common;

    ProjectSignals(ClusterState state, Project project, ProbeEvidence probes, Instant now) {
        this.project = project;
        this.probes = probes;
        this.health = ProjectHealth.of(state, project, now);
        this.common = health.isStopped() ? null : ofNode(state, project.node());
    }

    private static @Nullable AppSignal ofNode(ClusterState state, Node node) {
        if (Shutdowns.current(state) != null) {
            return AppSignal.shutDown();
        } else if (Shutdowns.isRebooting(state, node.getId())) {
            return AppSignal.of(AppState.STOPPED, FindingCode.REBOOT_IN_PROGRESS, "its host is being rebooted");
        }
        return Nodes.isDown(node)
                ? AppSignal.of(
                        AppState.FAILING, FindingCode.NODE_UNAVAILABLE, "node " + DisplayFormat.name(node) + " is down")
                : null;
    }

    List<ObservedApp.Part> all() {
        return ProjectService.of(project).stream()
                .map(service -> new ObservedApp.Part(
                        service.name(),
                        FindingSubjects.of(project),
                        common == null ? signal(service) : common,
                        !service.ports().isEmpty()
                                || service.wantsRoute()
                                || service.container().getPagesCount() > 0,
                        probes.hasPassed(service.container().getId()),
                        service.probe(),
                        ProbeLabel.nameablePorts(service.spec())))
                .toList();
    }

    private AppSignal signal(ProjectService service) {
        ProjectContainer container = service.container();
        Instant since = Times.of(container.getSince());
        String name = ProjectHealth.label(project, container);
        Finding fault = health.faults().stream()
                .filter(each -> each.key().startsWith(service.name() + " "))
                .findFirst()
                .orElse(null);
        if (fault != null && fault.severity() == Finding.Severity.CRITICAL) {
            return AppSignal.failing(fault)
                    .withSince(Project.isUp(container) ? probes.failingSince(service.id()) : since);
        } else if (!Project.isUp(container)) {
            return AppSignal.stopped();
        } else if (container.getState() == ProjectContainer.State.STARTING) {
            return AppSignal.starting(name + " is starting");
        }
        boolean probed = service.hasProbedRoute()
                || probes.ring().ports(service).stream()
                        .anyMatch(port -> !port.getProbe().getAutomatic());
        return probes.running(
                name,
                service.id(),
                fault == null ? null : AppSignal.failing(fault),
                probes.hasPassed(container.getId()) || (!probed && container.getHealthChecked()),
                probed,
                since);
    }
}
