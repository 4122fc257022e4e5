package io.skep.control.status.explain;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.common.text.ShellWords;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.wire.Node;
import java.util.ArrayList;
import java.util.List;

/** Reports the projects that Docker Compose runs on nodes, outside the cluster's care. */
public final class ComposeProjectFindings {
    private ComposeProjectFindings() {}

    public static List<Finding> of(ClusterState state) {
        List<Finding> findings = new ArrayList<>();
        for (Node node : state.nodes().values()) {
            if (Nodes.isReady(node)) {
                for (String project : node.getDescription().getComposeProjectsList()) {
                    findings.add(describe(state, node, project).withKey("compose " + project));
                }
            }
        }
        return findings;
    }

    private static Finding describe(ClusterState state, Node node, String project) {
        String option = "-p " + ShellWords.quote(project);
        String down = "docker compose " + option + " down";
        if (state.services().values().stream()
                .anyMatch(service ->
                        !service.getStopped() && StackUpdates.stackOf(service).equals(project))) {
            return new Finding(
                    FindingCode.COMPOSE_PROJECT_DUPLICATE,
                    Finding.Severity.WARNING,
                    FindingSubjects.of(node),
                    "Docker Compose runs project " + project
                            + " beside the stack of that name; both may write to its data",
                    new Hint("on that node, remove Compose's containers", down));
        }
        return new Finding(
                        FindingCode.COMPOSE_PROJECT_UNMANAGED,
                        Finding.Severity.NOTICE,
                        FindingSubjects.of(node),
                        "Docker Compose runs project " + project + ", which Skep does not monitor, back up or move",
                        new Hint(
                                "to make it a stack with the same named volumes, run in its directory on that node",
                                down + " && skep compose " + option + " up -d"))
                .silent();
    }
}
