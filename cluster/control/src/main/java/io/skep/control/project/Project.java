package io.skep.control.project;

import io.skep.common.container.LabeledRoute;
import io.skep.common.container.ProjectMember;
import io.skep.common.network.Subnet;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeDescription;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ReportedProject;
import io.skep.wire.ReportedProjects;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A project, as its node has last reported it. Its name is unique only on that node. */
public record Project(Node node, ReportedProject report) {
    /** Returns the projects, by node. */
    public static List<Project> all(ClusterState state) {
        return state.nodes().values().stream()
                .flatMap(node -> of(node).stream())
                .toList();
    }

    public static List<Project> of(Node node) {
        return node.getDescription().getProjects().getProjectsList().stream()
                .map(report -> new Project(node, report))
                .toList();
    }

    public static Optional<Project> of(Node node, String name) {
        return of(node).stream().filter(project -> project.name().equals(name)).findFirst();
    }

    /** Returns the projects that {@code NAME} or {@code NODE/NAME} may mean. */
    public static List<Project> named(ClusterState state, String reference) {
        return all(state).stream()
                .filter(project -> List.of(project.name(), project.qualifiedName(), project.id())
                        .contains(reference))
                .toList();
    }

    /** Returns the project that has a container, given the container's full ID. */
    public static Optional<Project> withContainer(ClusterState state, String id) {
        List<Project> found = all(state).stream()
                .filter(project -> project.containers().stream()
                        .anyMatch(each -> each.getId().equals(id)))
                .toList();
        // A node must not get the requests for another node's container by reporting its ID.
        return found.size() == 1 ? Optional.of(found.getFirst()) : Optional.empty();
    }

    /**
     * Returns the report to store for a node that has described itself. A daemon that has just started has none yet;
     * its routes must not come and go because of that.
     */
    public static Optional<ReportedProjects> accepted(Node before, Node after) {
        NodeDescription description = after.getDescription();
        if (!description.hasProjects()) {
            boolean willReport = NodeCapabilities.isSkep(after)
                    && Nodes.withoutExecutor(after).isEmpty();
            return willReport && before.getDescription().hasProjects()
                    ? Optional.of(before.getDescription().getProjects())
                    : Optional.empty();
        }
        ReportedProjects sent = description.getProjects();
        Set<String> names = new HashSet<>();
        boolean isOversized = sent.getSerializedSize() > 2 * ProjectMember.REPORT_BYTES_MAX;
        List<ReportedProject> valid = isOversized
                ? List.of()
                : sent.getProjectsList().stream()
                        .filter(project -> isValid(project) && names.add(project.getName()))
                        .toList();
        return Optional.of(ReportedProjects.newBuilder()
                .addAllProjects(valid)
                .addAllPlain(sent.getPlainList().stream()
                        .filter(each -> !isOversized && ProjectMember.isName(each.getName()) && hasValidPorts(each))
                        .limit(ProjectMember.PLAIN_CONTAINERS_MAX)
                        .toList())
                .addAllDown(sent.getDownList().stream()
                        .filter(ProjectMember::isName)
                        .limit(ProjectMember.DOWN_PROJECTS_MAX)
                        .toList())
                .setOmitted(sent.getOmitted() + sent.getProjectsCount() - valid.size())
                .build());
    }

    private static boolean isValid(ReportedProject project) {
        return ProjectMember.isName(project.getName())
                && project.getContainersCount() > 0
                && project.getContainersList().stream()
                        .allMatch(each -> ProjectMember.isName(each.getService())
                                && each.getId().matches("[0-9a-f]{64}")
                                && Math.abs(each.getSince().getSeconds()) < Instant.MAX.getEpochSecond() / 2
                                && hasValidPorts(each));
    }

    private static boolean hasValidPorts(ProjectContainer container) {
        return Stream.of(
                                container.getPortsList().stream().map(ProjectContainer.Port::getAddress),
                                container.getPagesList().stream().map(ProjectContainer.Page::getAddress),
                                Stream.of(container.getAddress()))
                        .flatMap(addresses -> addresses)
                        .allMatch(address -> address.isEmpty() || isAddress(address))
                && container.getPagesList().stream()
                        .allMatch(page -> LabeledRoute.isValid(page.getHost(), page.getPath()));
    }

    private static boolean isAddress(String text) {
        try {
            var _ = Subnet.address(text);
            return true;
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    public String name() {
        return report.getName();
    }

    public String id() {
        return node.getId() + "/" + name();
    }

    public String qualifiedName() {
        return DisplayFormat.name(node) + "/" + name();
    }

    public List<ProjectContainer> containers() {
        return report.getContainersList();
    }

    /** Returns the containers by service. */
    public Map<String, List<ProjectContainer>> services() {
        return containers().stream()
                .collect(Collectors.groupingBy(ProjectContainer::getService, TreeMap::new, Collectors.toList()));
    }

    /** Returns whether a container has a process that can answer. */
    public static boolean isUp(ProjectContainer container) {
        return switch (container.getState()) {
            case RUNNING, STARTING, UNHEALTHY -> true;
            case PAUSED, STOPPED, COMPLETED, FAILED, CRASH_LOOP, UNKNOWN, UNRECOGNIZED -> false;
        };
    }
}
