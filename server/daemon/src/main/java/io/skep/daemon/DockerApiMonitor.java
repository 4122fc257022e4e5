package io.skep.daemon;

import io.skep.certs.tls.TrustedClientCas;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Access;
import io.skep.wire.Node;
import java.net.InetSocketAddress;
import java.security.Principal;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Finds, on the leader, the Docker Engine workers whose API trusts the CA of this daemon's clients. Docker knows
 * neither roles nor revocation, so it gives each of them full control. Idle while the cluster restricts nobody.
 */
final class DockerApiMonitor {
    static final Duration PERIOD = Duration.ofSeconds(5);

    private static final int API_PORT = 2376;

    /** Docker logs each probe as a failed handshake. */
    private static final Duration RECHECK = Duration.ofHours(1);

    private static final Duration RECHECK_SILENT = Duration.ofMinutes(5);
    private static final Duration RECHECK_OPEN = Duration.ofSeconds(30);

    private record Result(boolean open, long dueNanos) {}

    private final SwarmNode self;
    private final Supplier<List<X509Certificate>> certificates;
    private final NodeConditions conditions;
    private final AtomicBoolean checking = new AtomicBoolean();

    /** By the address of the node. Only the running check uses it. */
    private final Map<String, Result> results = new HashMap<>();

    /** @param certificates the server certificate, followed by the client CAs */
    DockerApiMonitor(SwarmNode self, Supplier<List<X509Certificate>> certificates, NodeConditions conditions) {
        this.self = self;
        this.certificates = certificates;
        this.conditions = conditions;
    }

    /** To be called every {@link #PERIOD}. Does not block. */
    void check() {
        if (checking.compareAndSet(false, true)) {
            Thread.startVirtualThread(() -> {
                try {
                    report(dockerNodes());
                } finally {
                    checking.set(false);
                }
            });
        }
    }

    private List<Node> dockerNodes() {
        ClusterAccess cluster = self.cluster();
        Access access = self.access();
        if (cluster == null || (!access.getEnabled() && access.getRevokedCount() == 0)) {
            return List.of();
        }
        String selfId = self.status().nodeId();
        if (cluster.members().stream()
                .noneMatch(each -> each.leader() && each.nodeId().equals(selfId))) {
            return List.of();
        }
        return cluster.localState().nodes().values().stream()
                .filter(node -> node.hasDescription()
                        && !NodeCapabilities.isSkep(node)
                        && Nodes.isReady(node)
                        && !address(node).isEmpty())
                .toList();
    }

    private void report(List<Node> nodes) {
        results.keySet().retainAll(nodes.stream().map(DockerApiMonitor::address).collect(Collectors.toSet()));
        conditions.replace(
                NodeCondition.Type.DOCKER_API,
                nodes.stream()
                        .filter(node -> isOpen(address(node)))
                        .map(DockerApiMonitor::condition)
                        .toList());
    }

    private boolean isOpen(String address) {
        Result result = results.get(address);
        if (result == null || System.nanoTime() - result.dueNanos() >= 0) {
            Set<Principal> trusted = TrustedClientCas.at(new InetSocketAddress(address, API_PORT));
            boolean open =
                    certificates.get().stream().skip(1).anyMatch(ca -> trusted.contains(ca.getSubjectX500Principal()));
            Duration period = open ? RECHECK_OPEN : trusted.isEmpty() ? RECHECK_SILENT : RECHECK;
            result = new Result(open, System.nanoTime() + period.toNanos());
            results.put(address, result);
        }
        return result.open();
    }

    private static String address(Node node) {
        return node.getStatus().getAddr();
    }

    private static NodeCondition condition(Node node) {
        return new NodeCondition(
                NodeCondition.Type.DOCKER_API,
                node.getId(),
                "every client certificate of the cluster controls the Docker Engine " + DisplayFormat.name(node)
                        + " on port " + API_PORT + ", also a viewer's or a revoked one",
                "give that host another CA in tlscacert, or close its port; with a cluster.yaml, this does it and"
                        + " restarts Docker\nskep cluster apply");
    }
}
