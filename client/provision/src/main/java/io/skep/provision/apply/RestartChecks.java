package io.skep.provision.apply;

import io.skep.http.ApiClient;
import io.skep.provision.host.SwarmFacts;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/** The checks before and after the restart of a daemon or a host. */
final class RestartChecks {
    /** A daemon must stay healthy for this long, to detect a crash shortly after startup. */
    private static final Duration STABLE = Duration.ofSeconds(2);

    private final ClusterHosts hosts;
    private final String unlockKey;
    private final Duration timeout;

    RestartChecks(ClusterHosts hosts, String unlockKey, Duration timeout) {
        this.hosts = hosts;
        this.unlockKey = unlockKey;
        this.timeout = timeout;
    }

    /** Returns why the host must not restart now, or an empty string. */
    static String quorumProblem(String nodeId, List<ClusterNode> nodes) {
        List<ClusterNode> managers =
                nodes.stream().filter(ClusterNode::raftMember).toList();
        List<ClusterNode> others =
                managers.stream().filter(node -> !node.id().equals(nodeId)).toList();
        List<String> missing = others.stream()
                .filter(node -> !node.reachable())
                .map(ClusterNode::hostname)
                .toList();
        boolean safe = others.size() == managers.size()
                || missing.isEmpty()
                || others.size() - missing.size() > managers.size() / 2;
        return safe
                ? ""
                : "a restart would break the quorum, because these managers are unreachable: "
                        + String.join(", ", missing);
    }

    /** Waits until a node is back in the cluster, and unlocks it if necessary. */
    void awaitHealthy(InventoryHost host, String nodeId) throws IOException {
        long[] healthySince = {System.nanoTime()};
        HostTasks.await(timeout.plus(STABLE), () -> {
            long since = healthySince[0];
            String reason = "failed";
            try {
                reason = unhealthy(host, nodeId);
            } finally {
                if (!reason.isEmpty()) {
                    healthySince[0] = System.nanoTime();
                }
            }
            return reason.isEmpty() && System.nanoTime() - since < STABLE.toNanos()
                    ? "the daemon does not stay healthy"
                    : reason;
        });
    }

    private String unhealthy(InventoryHost host, String nodeId) throws IOException {
        ApiClient api = hosts.driver(host).api();
        SwarmFacts swarm = SwarmFacts.read(api);
        if (swarm.state().equals("locked")) {
            api.post("/swarm/unlock", Map.of("UnlockKey", unlockKey));
        }
        if (!swarm.state().equals("active") || !swarm.nodeId().equals(nodeId)) {
            return "the node's swarm state is " + swarm.state();
        }
        ClusterNode node = hosts.manager().node(swarm.nodeId());
        // Query a manager directly: it serves reads only after it has applied all committed entries.
        return node.isHealthy()
                        && (!node.manager()
                                || new ManagerApi(api).node(node.id()).isHealthy())
                ? ""
                : "the node is not ready and reachable";
    }
}
