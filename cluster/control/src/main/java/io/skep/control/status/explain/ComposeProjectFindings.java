package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.text.ShellWords;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.project.ProjectPolicy;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Reports the Compose projects that nobody watches, and those that run beside the stack of their name. */
public final class ComposeProjectFindings {
    private ComposeProjectFindings() {}

    public static List<Finding> of(ClusterState state) {
        List<Finding> findings = new ArrayList<>();
        for (Node node : state.nodes().values()) {
            if (Nodes.isReady(node)) {
                for (String project : node.getDescription().getComposeProjectsList()) {
                    describe(state, node, project)
                            .ifPresent(finding -> findings.add(finding.withKey("compose " + project)));
                }
            }
        }
        return findings;
    }

    private static Optional<Finding> describe(ClusterState state, Node node, String project) {
        if (state.services().values().stream()
                .anyMatch(service ->
                        !service.getStopped() && StackUpdates.stackOf(service).equals(project))) {
            return Optional.of(new Finding(
                    FindingCode.COMPOSE_PROJECT_DUPLICATE,
                    Finding.Severity.WARNING,
                    FindingSubjects.of(node),
                    "Docker Compose runs project " + project
                            + " beside the stack of that name; both may write to its data",
                    new Hint(
                            "on that node, remove Compose's containers",
                            "docker compose -p " + ShellWords.quote(project) + " down")));
        }
        if (ProjectPolicy.of(state, node) != ProjectPolicy.QUIET) {
            return Optional.empty();
        }
        return Optional.of(new Finding(
                        FindingCode.COMPOSE_PROJECT_UNMANAGED,
                        Finding.Severity.NOTICE,
                        FindingSubjects.of(node),
                        "Docker Compose runs project " + project + ", whose faults cause no alarm",
                        new Hint("watch that node's projects", ProjectPolicy.WATCHED.command(node)))
                .silent());
    }
}
