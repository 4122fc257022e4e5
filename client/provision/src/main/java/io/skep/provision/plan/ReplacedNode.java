package io.skep.provision.plan;

import io.skep.common.text.ShellWords;
import io.skep.provision.host.HostFacts;
import java.util.List;

/**
 * The node that a host was before it was re-imaged or left the cluster.
 *
 * @param volumes the pinned volumes that it owns. It stays until the user has decided about them, so that no task
 *     starts on an empty volume
 */
public record ReplacedNode(ClusterNode node, List<String> volumes) {
    static List<ReplacedNode> find(HostFacts host, Observation observed) {
        ClusterFacts cluster = observed.cluster();
        if (cluster == null || (host.isMember() && host.nodeId().isEmpty())) {
            return List.of();
        }
        return cluster.nodes().stream()
                .filter(node -> node.hostname().equalsIgnoreCase(host.machine().hostname()))
                .filter(node -> observed.hosts().values().stream()
                        .noneMatch(other -> other.nodeId().equals(node.id())))
                // At another address it may be a namesake, if it is running or a host of the file did not respond.
                .filter(node -> host.machine().owns(node.address())
                        || (!node.ready() && observed.failed().isEmpty()))
                .map(node -> new ReplacedNode(node, cluster.volumesOf(node)))
                .toList();
    }

    public boolean isRemovable() {
        return volumes.isEmpty();
    }

    String step() {
        return "take the labels of its former node " + node.id() + (isRemovable() ? ", and remove that node" : "");
    }

    /** Returns the choices for the volumes. The host name is ambiguous meanwhile, so they name the new node's ID. */
    String volumeWarning(String successorId) {
        String name = volumes.size() == 1 ? ShellWords.quote(volumes.getFirst()) : "NAME";
        return "its former node " + node.id() + " is kept, because it owns the volumes " + String.join(", ", volumes)
                + ", whose tasks wait. Once the host has joined, choose for each volume, and apply again:"
                + "\nuse data that is still on the host: skep volume adopt " + name + " --node " + successorId
                + "\notherwise restore a backup, if it has one: skep volume restore " + name + " --to " + successorId
                + "\nstart empty: skep volume release " + name;
    }
}
