package io.skep.network.probe;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.probe.PathProbe.Peer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Probes the paths to the managers and to the members of gossip, and raises a node condition for each node whose path
 * stays blocked. The managers are included because a firewall can keep this node out of gossip altogether.
 *
 * <p>Bounds: a round probes {@link #PEERS_PER_ROUND} nodes in turn, and again those that failed, of which it follows
 * {@link #FAULTS_MAX}; one firewall usually explains them all. A check on request probes {@link #CHECKED_MAX} nodes.
 *
 * <p>Thread-safe.
 */
public final class DataPathMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DataPathMonitor.class);
    private static final int PEERS_PER_ROUND = 4;
    private static final int FAULTS_MAX = 4;
    private static final int CHECKED_MAX = 64;
    private static final Duration IDLE_PAUSE = Duration.ofSeconds(15);
    private static final Duration FAULT_PAUSE = Duration.ofSeconds(4);

    /** Longer than a node takes to join, or to restore its rules after a restart. */
    static final Duration CONFIRM = Duration.ofSeconds(12);

    /** Longer than gossip takes to declare a node dead. */
    static final Duration CONFIRM_UNCERTAIN = Duration.ofSeconds(60);

    /** @param shown the fault as it was last seen twice in a row, so that packet loss does not change the message */
    private record Failing(
            PathFault last, long sinceNanos, @Nullable NodeCondition shown) {}

    private final PathProbe probe;
    private final Supplier<Optional<ProbeTargets>> targets;
    private final NodeConditions conditions;
    private final Thread thread = Thread.ofVirtual().name("data-path").unstarted(this::run);
    private volatile List<InetSocketAddress> managers = List.of();

    /** Replaced by each round. */
    private volatile Map<InetAddress, Failing> failing = Map.of();

    private int turn;

    /** @param targets empty while this node is in no swarm */
    public DataPathMonitor(NetworkNamespace host, Supplier<Optional<ProbeTargets>> targets, NodeConditions conditions) {
        this.probe = new PathProbe(host);
        this.targets = targets;
        this.conditions = conditions;
    }

    /** Starts the periodic probes. */
    public void start() {
        thread.start();
    }

    /** Sets the addresses of the managers, without this node's own. */
    public void managers(List<InetSocketAddress> others) {
        managers = List.copyOf(others);
    }

    private void run() {
        try {
            while (true) {
                Thread.sleep(failing.isEmpty() ? IDLE_PAUSE : FAULT_PAUSE);
                try {
                    round(System.nanoTime());
                } catch (IOException e) {
                    // As when the node leaves its swarm during a round.
                    LOG.debug("{}", e.getMessage());
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Called by one thread at a time. */
    void round(long nowNanos) throws IOException, InterruptedException {
        Map<InetAddress, Failing> before = failing;
        Map<InetAddress, Failing> after = new HashMap<>();
        Optional<ProbeTargets> swarm = targets.get();
        if (swarm.isPresent()) {
            List<Peer> all = peers(swarm.get());
            Collections.rotate(all, -turn);
            turn = all.isEmpty() ? 0 : (turn + PEERS_PER_ROUND) % all.size();
            List<Peer> due = new ArrayList<>(all.stream()
                    .filter(peer -> before.containsKey(peer.address()))
                    .toList());
            all.stream()
                    .limit(PEERS_PER_ROUND)
                    .filter(peer -> !due.contains(peer))
                    .forEach(due::add);
            Map<InetAddress, PathFault> faults = faults(swarm.get(), due);
            for (Peer peer : due) {
                PathFault fault = faults.get(peer.address());
                if (fault != null && after.size() < FAULTS_MAX) {
                    after.put(peer.address(), follow(before.get(peer.address()), fault, nowNanos));
                }
            }
        }
        failing = Map.copyOf(after);
        conditions.replace(
                NodeCondition.Type.DATA_PATH,
                after.values().stream()
                        .flatMap(each -> Optional.ofNullable(each.shown()).stream())
                        .toList());
    }

    private static Failing follow(@Nullable Failing before, PathFault fault, long nowNanos) {
        if (before == null) {
            return new Failing(fault, nowNanos, null);
        }
        if (!fault.equals(before.last())) {
            // A node that is starting or stopping fails in changing ways; the wait starts again for each.
            return new Failing(fault, nowNanos, before.shown());
        }
        boolean confirmed = nowNanos - before.sinceNanos() >= (fault.certain() ? CONFIRM : CONFIRM_UNCERTAIN).toNanos();
        return new Failing(fault, before.sinceNanos(), confirmed ? fault.condition() : before.shown());
    }

    /** Probes the other nodes now, and returns the blocked paths. */
    public List<NodeCondition> check() throws IOException, InterruptedException {
        Optional<ProbeTargets> swarm = targets.get();
        if (swarm.isEmpty()) {
            return List.of();
        }
        List<Peer> peers = peers(swarm.get());
        Collections.shuffle(peers);
        Map<InetAddress, Failing> known = failing;
        List<NodeCondition> found = new ArrayList<>();
        faults(swarm.get(), peers.stream().limit(CHECKED_MAX).toList()).forEach((address, fault) -> {
            Failing followed = known.get(address);
            if (fault.certain() || (followed != null && followed.shown() != null)) {
                found.add(fault.condition());
            }
        });
        found.sort(Comparator.comparing(NodeCondition::subject));
        return found;
    }

    private List<Peer> peers(ProbeTargets swarm) {
        Map<InetAddress, Integer> ports = new HashMap<>();
        managers.forEach(manager -> ports.put(manager.getAddress(), manager.getPort()));
        Map<InetAddress, Peer> peers = new HashMap<>();
        ports.forEach((address, port) -> peers.put(address, new Peer(address, null, port)));
        for (ProbeTargets.Member member : swarm.members()) {
            peers.put(member.address(), new Peer(member.address(), member, ports.getOrDefault(member.address(), 0)));
        }
        List<Peer> sorted = new ArrayList<>(peers.values());
        sorted.sort(Comparator.comparing(peer -> Subnet.text(peer.address())));
        return sorted;
    }

    private Map<InetAddress, PathFault> faults(ProbeTargets swarm, List<Peer> peers)
            throws IOException, InterruptedException {
        List<Callable<Optional<PathFault>>> probes = new ArrayList<>();
        peers.forEach(peer -> probes.add(() -> PathFault.of(peer, probe.probe(swarm, peer), swarm.dataPort())));
        Map<InetAddress, PathFault> faults = new HashMap<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<Optional<PathFault>>> results = threads.invokeAll(probes);
            for (int i = 0; i < peers.size(); i++) {
                InetAddress address = peers.get(i).address();
                results.get(i).get().ifPresent(fault -> faults.put(address, fault));
            }
        } catch (ExecutionException e) {
            throw new IOException(
                    "failed to probe the paths to other nodes: "
                            + Objects.requireNonNullElse(e.getCause(), e).getMessage(),
                    e);
        }
        return faults;
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
