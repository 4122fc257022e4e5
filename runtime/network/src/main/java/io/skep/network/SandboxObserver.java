package io.skep.network;

import io.skep.network.dns.EmbeddedDnsServer;
import io.skep.network.kernel.NamespaceProbe;
import io.skep.network.kernel.NamespaceProbe.BoundSocket;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkDiff.Repair;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Observes and repairs the inside of one task's network namespace. It runs {@link SandboxCheck} only after the kernel
 * has reported a change there, or while a difference remains.
 *
 * <p>One thread calls {@link #observe}; any may call the other methods.
 */
final class SandboxObserver implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SandboxObserver.class);

    private final Networks networks;
    private final LiveSandbox live;
    private final NamespaceProbe probe;
    private final ListenerForwarding forwarding;
    private boolean linksDue = true;
    private boolean rulesDue;
    private List<String> problems = List.of();

    SandboxObserver(Networks networks, LiveSandbox live) throws IOException {
        this.networks = networks;
        this.live = live;
        this.forwarding = new ListenerForwarding(networks.store(), live);
        this.probe = NamespaceProbe.open(live.requireNamespace());
    }

    /** Observes the namespace for a container that only shares it, and so repairs nothing. */
    SandboxObservation observeSockets(boolean withUdp) throws IOException {
        return new SandboxObservation(sockets(withUdp), List.of(), "", Set.of(), probe::connections);
    }

    private List<BoundSocket> sockets(boolean withUdp) throws IOException {
        List<BoundSocket> sockets = probe.sockets(withUdp);
        sockets.removeIf(socket -> EmbeddedDnsServer.ADDRESS.equals(socket.address()));
        return sockets;
    }

    /** See {@link Networking#observe}. */
    SandboxObservation observe(boolean withUdp, BooleanSupplier ownSetup) throws IOException {
        linksDue |= probe.haveLinksChanged();
        rulesDue |= probe.haveRulesChanged();
        boolean rulesChanged = rulesDue;
        if (linksDue || rulesDue) {
            var _ = live.whileStable(() -> reconcile(ownSetup));
        }
        List<BoundSocket> sockets = sockets(withUdp);
        TaskDnsNames task = networks.taskNames(live.containerName()).orElse(null);
        if (task != null && task.bindable() && !task.ports().isEmpty()) {
            var _ = live.whileStable(() -> forwarding.reconcile(task.ports(), sockets, rulesChanged));
        }
        return new SandboxObservation(
                sockets,
                problems,
                live.publishedEndpoint()
                        .map(endpoint -> endpoint.getSettings().getIpAddress())
                        .orElse(""),
                forwarding.tcpPorts(),
                probe::connections);
    }

    private void reconcile(BooleanSupplier ownSetup) throws IOException {
        NetworkDiff differences =
                NetworkDiff.repairing(Map.of(live.containerId(), live.containerName()), false, _ -> true);
        SandboxCheck check = new SandboxCheck(networks, live, differences);
        List<String> left = new ArrayList<>();
        if (linksDue && ownSetup.getAsBoolean()) {
            check.compareOwnSetup();
            differences.found().forEach(difference -> left.add(difference.problem()));
        } else if (linksDue) {
            check.compareLinks();
        }
        if (rulesDue) {
            check.reconcileRules();
        }
        boolean failed = false;
        for (Repair repair : differences.repairs()) {
            if (repair.failure() == null) {
                NetworkDiff.Difference first = repair.found().getFirst();
                LOG.warn("task network: repaired: {}: {}", first.subject(), first.problem());
            } else {
                LOG.debug("task network: failed to restore the {}: {}", repair.subject(), repair.failure());
                repair.found().stream().limit(1).forEach(difference -> left.add(difference.problem()));
                failed = true;
            }
        }
        problems = List.copyOf(left);
        linksDue = failed || !left.isEmpty();
        rulesDue &= failed;
    }

    @Override
    public void close() throws IOException {
        probe.close();
    }
}
