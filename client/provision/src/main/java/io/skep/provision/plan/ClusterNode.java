package io.skep.provision.plan;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.provision.ssh.CanonicalAddress;
import java.util.List;
import java.util.Map;

/**
 * A node as the cluster knows it.
 *
 * @param manager its desired role
 * @param raftMember whether it is in the Raft group, which follows its role with a delay
 * @param active whether it accepts new tasks
 */
public record ClusterNode(
        String id,
        String hostname,
        String address,
        boolean manager,
        boolean raftMember,
        boolean reachable,
        boolean leader,
        boolean ready,
        boolean active,
        String version,
        Map<String, String> labels) {
    /** Reads an object of {@code GET /nodes}. */
    public static ClusterNode of(JsonView node) {
        return new ClusterNode(
                node.text("ID"),
                node.text("Description", "Hostname"),
                CanonicalAddress.of(node.text("Status", "Addr")),
                node.text("Spec", "Role").equals("manager"),
                node.at("ManagerStatus").value() != null,
                node.text("ManagerStatus", "Reachability").equals("reachable"),
                node.flag("ManagerStatus", "Leader"),
                node.text("Status", "State").equals("ready"),
                node.text("Spec", "Availability").equals("active"),
                node.text("Description", "Engine", "EngineVersion"),
                node.at("Spec").texts("Labels"));
    }

    /** Returns the error for removing it while it owns pinned volumes. */
    public String removalProblem(List<String> volumes) {
        return "node " + hostname + " is not removed, because it owns the volumes " + String.join(", ", volumes)
                + "; move or release them first, see skep volume --help";
    }

    /** Returns its role as {@code cluster.yaml} names it. */
    public String role() {
        return !manager ? "worker" : labels.containsKey(SkepLabel.CLUSTER_WITNESS.key()) ? "witness" : "manager";
    }

    /** Returns whether it is ready and, as a manager, takes part in Raft. */
    public boolean isHealthy() {
        return ready && (!manager || reachable);
    }
}
