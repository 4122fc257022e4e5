package io.skep.control.project;

import io.skep.common.label.SkepLabel;
import io.skep.common.text.ShellWords;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.model.InvalidLabel;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.VolumeRecord;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/** How far the cluster trusts the projects of a node: the values of its label {@code io.skep.projects}. */
public enum ProjectPolicy {
    /** Only administrators see them, and their faults are notices. */
    QUIET,
    /** Their faults are problems, like those of stacks. */
    WATCHED,
    /** They are also backed up, and may have HTTPS names. */
    APPROVED;

    public static ProjectPolicy of(ClusterState state, Node node) {
        Cluster cluster = state.cluster();
        return parse(labelOf(node.getSpec())).orElse(cluster != null && cluster.getWatchesProjects() ? WATCHED : QUIET);
    }

    /** A project takes its approval along, so that its names and backups outlast a move, a failover and a restore. */
    public static ProjectPolicy of(ClusterState state, Project project) {
        ProjectPolicy own = project.node().getProjectNames().getApprovedList().contains(project.name())
                ? APPROVED
                : of(state, project.node());
        return ProtectedProjects.on(state, project.node().getId(), project.name())
                .map(VolumeRecord::getProject)
                .filter(record -> !record.getFirstNodeId().equals(project.node().getId()))
                .flatMap(record -> parse(record.getFirstPolicy()))
                .filter(carried -> carried.compareTo(own) > 0)
                .orElse(own);
    }

    /** Rejects a change to an unknown value. */
    public static void check(NodeSpec before, NodeSpec after) {
        String value = labelOf(after);
        if (!value.equals(labelOf(before)) && !value.isEmpty() && parse(value).isEmpty()) {
            throw InvalidLabel.of(SkepLabel.PROJECTS.key(), value, "expected quiet, watched or approved");
        }
    }

    public static String labelOf(NodeSpec spec) {
        return spec.getAnnotations().getLabelsOrDefault(SkepLabel.PROJECTS.key(), "");
    }

    private static Optional<ProjectPolicy> parse(String value) {
        return Stream.of(values()).filter(policy -> policy.text().equals(value)).findFirst();
    }

    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Returns the command that gives a node this policy. */
    public String command(Node node) {
        return "skep app policy " + ShellWords.quote(DisplayFormat.name(node)) + " " + text();
    }
}
