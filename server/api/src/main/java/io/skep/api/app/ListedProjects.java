package io.skep.api.app;

import io.skep.common.container.SavedApps;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.verdict.ClusterApp;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectBackups;
import io.skep.control.project.ProjectClaims;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectClaim;
import io.skep.wire.ProjectClaim.Role;
import io.skep.wire.ReportedProject;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The projects that an owner has, whether they have containers or not. */
final class ListedProjects {
    private ListedProjects() {}

    /** Returns the projects of the nodes whose reports are visible. One that is down has no containers. */
    static List<Project> of(ClusterState state, ClusterState visible) {
        Set<String> stacks =
                ClusterApp.all(state).stream().map(ClusterApp::name).collect(Collectors.toSet());
        List<Project> projects = new ArrayList<>();
        for (Node node : visible.nodes().values()) {
            if (!node.getDescription().hasProjects()) {
                continue;
            }
            Set<String> elsewhere = ProjectClaims.on(state, node.getId()).stream()
                    .filter(claim -> claim.getRole() == Role.AWAY || claim.getRole() == Role.STANDBY)
                    .map(ProjectClaim::getName)
                    .collect(Collectors.toSet());
            projects.addAll(Project.of(node));
            withRemains(state, node)
                    // A project that was turned into a stack has passed its data on.
                    .filter(name ->
                            Project.of(node, name).isEmpty() && !elsewhere.contains(name) && !stacks.contains(name))
                    .forEach(name -> projects.add(new Project(
                            node, ReportedProject.newBuilder().setName(name).build())));
        }
        return projects;
    }

    private static Stream<String> withRemains(ClusterState state, Node node) {
        return Stream.of(
                        node.getDescription().getProjects().getDownList().stream(),
                        ProjectBackups.all(state).stream()
                                .filter(record -> record.getNodeId().equals(node.getId())
                                        && record.getOutcome().hasSucceededAt())
                                .map(ProjectBackup::getName)
                                .filter(SavedApps::isProject),
                        ProtectedProjects.recipes(state).stream()
                                .filter(recipe -> recipe.getNodeId().equals(node.getId())
                                        && ProtectedProjects.isOn(state, recipe))
                                .map(recipe -> recipe.getProject().getName()))
                .flatMap(names -> names)
                .distinct();
    }
}
