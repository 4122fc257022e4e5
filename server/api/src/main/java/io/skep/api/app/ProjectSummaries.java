package io.skep.api.app;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.common.Times;
import io.skep.control.data.verdict.ClusterApp;
import io.skep.control.model.Nodes;
import io.skep.control.network.exposure.Entrance;
import io.skep.control.network.exposure.Exposure;
import io.skep.control.network.proxy.ProjectService;
import io.skep.control.network.proxy.ProxyLabels;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectPolicy;
import io.skep.control.status.explain.AppSubjects;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ProjectContainer;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Describes the projects that a caller may see. */
final class ProjectSummaries {
    private final ClusterState state;
    private final AppHealth health;
    private final Exposure exposure;

    ProjectSummaries(ClusterState state, AppHealth health, Exposure exposure) {
        this.state = state;
        this.health = health;
        this.exposure = exposure;
    }

    List<ProjectSummary> list(ClusterState visible, List<Project> projects) {
        Map<String, Long> uses = Stream.concat(
                        projects.stream().map(Project::name),
                        ClusterApp.all(visible).stream().map(ClusterApp::name))
                .collect(Collectors.groupingBy(name -> name, Collectors.counting()));
        return projects.stream()
                .sorted(Comparator.comparing(Project::name).thenComparing(Project::qualifiedName))
                .map(project -> summarize(
                        project, uses.getOrDefault(project.name(), 0L) > 1 ? project.qualifiedName() : project.name()))
                .toList();
    }

    private ProjectSummary summarize(Project project, String reference) {
        List<ProjectService> services = ProjectService.of(project);
        List<Entrance> entrances = services.stream()
                .flatMap(service -> exposure.entrancesOf(Entrance.Owner.of(service)).stream())
                .toList();
        List<String> links = AppSummaries.links(entrances);
        return new ProjectSummary(
                project.name(),
                reference,
                project.node().getId(),
                DisplayFormat.name(project.node()),
                project.report().getStandalone(),
                ProjectPolicy.of(state, project).text(),
                project.report().getDirectory(),
                project.report().getFilesList(),
                Objects.requireNonNullElse(
                        health.of(AppSubjects.subject(AppSubjects.PROJECT, project.qualifiedName())),
                        AppSummary.Health.REMOVED),
                links.isEmpty() ? pages(project) : links,
                AppSummaries.audience(entrances),
                services.stream()
                        .flatMap(service -> service.containers().stream().map(container -> member(service, container)))
                        .toList());
    }

    private static List<String> pages(Project project) {
        return project.containers().stream()
                .flatMap(container -> container.getPagesList().stream())
                .map(page -> {
                    boolean tls = page.getPort() == 0;
                    int port = tls ? page.getTlsPort() : page.getPort();
                    return (tls ? "https://" : "http://")
                            + page.getHost()
                            + (port == (tls ? 443 : 80) ? "" : ":" + port)
                            + (page.getPath().equals("/") ? "" : page.getPath());
                })
                .distinct()
                .sorted()
                .toList();
    }

    private static ProjectSummary.Member member(ProjectService service, ProjectContainer container) {
        boolean isOutdated = Nodes.isDown(service.project().node());
        return new ProjectSummary.Member(
                container.getId(),
                container.getName(),
                container.getService(),
                container.getNumber(),
                container.getImage(),
                container.getImageId(),
                isOutdated || container.getState() == ProjectContainer.State.UNRECOGNIZED
                        ? ProjectSummary.MemberState.UNKNOWN
                        : ProjectSummary.MemberState.valueOf(
                                container.getState().name()),
                isOutdated ? "its node is down" : container.getCause(),
                Times.of(container.getSince()),
                container.getPortsList().stream().map(ProjectSummaries::text).toList(),
                container.getMountsList().stream()
                        .map(mount -> mount.getSource() + ":" + mount.getTarget() + (mount.getWritable() ? "" : ":ro"))
                        .toList(),
                ProxyLabels.of(service.spec()));
    }

    private static String text(ProjectContainer.Port port) {
        String address = port.getAddress().contains(":") ? "[" + port.getAddress() + "]" : port.getAddress();
        return (address.isEmpty() ? "" : address + ":") + (port.getPublished() == 0 ? "*" : port.getPublished()) + "->"
                + port.getTarget() + "/" + port.getProtocol();
    }
}
