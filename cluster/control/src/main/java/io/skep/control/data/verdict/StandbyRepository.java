package io.skep.control.data.verdict;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.model.Lookups;
import io.skep.control.model.Nodes;
import io.skep.control.project.ProjectPolicy;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.BackupOutcome;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Whether the standbys can read the backup repository, from which a takeover gets what has no newer copy. */
public final class StandbyRepository {
    private StandbyRepository() {}

    /** Returns the ready standbys that may have the repository's key. */
    public static List<Node> standbys(ClusterState state) {
        Cluster cluster = state.cluster();
        if (cluster == null || !cluster.getBackups().hasSettings()) {
            return List.of();
        }
        return state.volumes().values().stream()
                .map(PeriodicCopies::standbyId)
                .distinct()
                .sorted()
                .flatMap(id -> Stream.ofNullable(state.nodes().get(id)))
                .filter(node -> Nodes.isReady(node)
                        && (node.getRole() == NodeRole.MANAGER
                                || ProjectPolicy.of(state, node) == ProjectPolicy.APPROVED))
                .toList();
    }

    /** Returns the backup step under which a node's attempt is recorded. */
    public static String step(Node node) {
        return "standby " + node.getId();
    }

    /** Returns the error of a node's last attempt; empty if it succeeded, or there was none. */
    public static String error(ClusterState state, Node node) {
        return Lookups.requireCluster(state)
                .getBackups()
                .getStepsOrDefault(step(node), BackupOutcome.getDefaultInstance())
                .getError();
    }

    private static Stream<Node> failing(ClusterState state) {
        return standbys(state).stream().filter(node -> !error(state, node).isEmpty());
    }

    /** Returns what a verdict has to add about the nodes on which an app would return. */
    static String caveat(ClusterState state, List<String> nodeNames) {
        return failing(state)
                .map(DisplayFormat::name)
                .filter(nodeNames::contains)
                .map(name -> "; " + name + " cannot read the repository, so a newer backup is of no use there")
                .collect(Collectors.joining());
    }

    /** Has errors of the repository, so only for administrators. */
    public static List<Finding> findings(ClusterState state) {
        return failing(state)
                .map(node -> new Finding(
                                FindingCode.STANDBY_NOT_READY,
                                Finding.Severity.NOTICE,
                                new Finding.Subject("node", node.getId(), DisplayFormat.name(node)),
                                "it cannot read the backup repository, so a takeover brings back only the protected"
                                        + " apps: " + error(state, node),
                                new Hint(
                                        "make the repository available there; the next backup tries again",
                                        "skep backup run"))
                        .withKey("repository"))
                .toList();
    }
}
