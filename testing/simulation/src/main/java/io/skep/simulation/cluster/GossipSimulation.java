package io.skep.simulation.cluster;

import com.google.protobuf.ByteString;
import io.skep.gossip.Gossip;
import io.skep.gossip.GossipCore;
import io.skep.gossip.GossipTransport;
import io.skep.simulation.environment.SimulatedHost;
import io.skep.simulation.environment.SimulatedProcess;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Peer;
import io.skep.wire.Task;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the production gossip core of each daemon over the simulated network, publishing the containers that run on its
 * node. At the end, all nodes must agree on the live entries and retain none of the others.
 *
 * <p>It has its own random source, so gossip does not affect the rest of a run.
 */
final class GossipSimulation {
    /**
     * The time allowed for convergence after the last fault; a node with poor local health is slow to suspect others.
     */
    private static final long AGREED_NANOS = 120_000_000_000L;

    private static final long SECOND = 1_000_000_000L;
    private static final int PORT = 7946;
    private static final int LATENCY_SPREAD_NANOS = 2_000_000;

    /** One in this many datagrams is lost during fault injection. */
    private static final int LOST = 20;

    private final SimulatedCluster world;
    private final Random random;
    private final Map<InetSocketAddress, GossipNode> talkers = new LinkedHashMap<>();
    private int names;

    GossipSimulation(SimulatedCluster world, Random random) {
        this.world = world;
        this.random = random;
    }

    /** Creates a daemon's gossip endpoint, which is active from its first manager list until the daemon exits. */
    GossipNode talker(SimulatedProcess process) {
        return new GossipNode(process, "g" + names++);
    }

    /** Waits for gossip to converge, and records a violation on timeout. */
    void check() {
        long end = world.time().nanos() + AGREED_NANOS;
        String wrong = wrong();
        while (!wrong.isEmpty()
                && world.verdict().first() == null
                && world.time().nanos() < end) {
            world.runUntil(world.time().nanos() + SECOND);
            wrong = wrong();
        }
        if (!wrong.isEmpty() && world.verdict().first() == null) {
            var _ = world.verdict().violation("gossip convergence", wrong);
        }
    }

    /** Describes the first incorrect gossip state of a node, or returns an empty string. */
    private String wrong() {
        List<GossipNode> living = talkers.values().stream()
                .filter(each -> each.process.isAlive() && each.process.host().up)
                .toList();
        TreeSet<String> members = new TreeSet<>();
        living.forEach(each -> members.add(each.name));
        for (GossipNode each : living) {
            if (!each.members.equals(members)) {
                return each + " knows the nodes " + each.members + " instead of " + members;
            }
            Map<String, String> wanted = new TreeMap<>();
            for (GossipNode other : living) {
                if (other != each) {
                    other.own.forEach((key, value) -> {
                        if (each.networks.containsKey(network(key))) {
                            wanted.put(key, value + " at " + other.name);
                        }
                    });
                }
            }
            if (!each.heard.equals(wanted)) {
                return each + " knows " + each.heard + " instead of " + wanted;
            }
        }
        return "";
    }

    private static String network(String key) {
        return key.substring(0, key.indexOf('/'));
    }

    private static InetSocketAddress address(String host) {
        return new InetSocketAddress(InetAddress.ofLiteral(host), PORT);
    }

    /** The gossip endpoint of one daemon. */
    final class GossipNode implements Gossip.Listener, GossipTransport {
        private final SimulatedProcess process;
        private final String name;
        private final InetSocketAddress address;
        private final GossipCore core;

        /** The endpoints of the local containers, by network and task. */
        private final Map<String, String> own = new TreeMap<>();

        /** The number of local containers in each network. */
        private final Map<String, Integer> networks = new HashMap<>();

        private final Map<String, String> heard = new TreeMap<>();
        private Set<String> members = Set.of();
        private long wakesMillis = Long.MAX_VALUE;

        private GossipNode(SimulatedProcess process, String name) {
            this.process = process;
            this.name = name;
            this.address = address(process.host().address());
            this.core =
                    new GossipCore(name, address, Gossip.META, this, this, new Random(random.nextLong()), nowMillis());
        }

        private long nowMillis() {
            return process.ticker().nanoTime() / 1_000_000;
        }

        private void act(Runnable action) {
            core.advance(nowMillis());
            action.run();
            plan();
        }

        private void plan() {
            long next = core.nextDeadline();
            if (next >= wakesMillis) {
                return;
            }
            wakesMillis = next;
            world.time()
                    .afterNanos(
                            1_000_000 * Math.max(0, next - nowMillis()),
                            () -> process.run(() -> {
                                if (wakesMillis <= nowMillis()) {
                                    wakesMillis = Long.MAX_VALUE;
                                    core.advance(nowMillis());
                                    plan();
                                }
                            }));
        }

        void managers(List<Peer> managers) {
            if (talkers.put(address, this) != this) {
                act(() -> core.start(nowMillis()));
            }
            List<InetSocketAddress> seeds = managers.stream()
                    .map(Peer::getAddr)
                    .map(each -> address(each.substring(0, each.lastIndexOf(':'))))
                    .toList();
            act(() -> core.setSeeds(seeds));
        }

        void starts(Task task) {
            for (NetworkAttachment each : task.getNetworksList()) {
                String network = each.getNetwork().getId();
                String place = String.join(" ", each.getAddressesList());
                own.put(network + "/" + task.getId(), place);
                if (networks.merge(network, 1, Integer::sum) == 1) {
                    act(() -> core.join(network));
                }
                act(() -> core.put(network, Gossip.PEERS, task.getId(), ByteString.copyFromUtf8(place)));
            }
        }

        void ends(String taskId) {
            for (String key : List.copyOf(own.keySet())) {
                if (key.endsWith("/" + taskId)) {
                    own.remove(key);
                    String network = network(key);
                    act(() -> core.remove(network, Gossip.PEERS, taskId));
                    if (networks.merge(network, -1, Integer::sum) == 0) {
                        networks.remove(network);
                        act(() -> core.leave(network));
                    }
                }
            }
        }

        @Override
        public void put(Gossip.Entry entry) {
            heard.put(entry.networkId() + "/" + entry.key(), entry.value().toStringUtf8() + " at " + entry.owner());
        }

        @Override
        public void removed(Gossip.Entry entry) {
            heard.remove(entry.networkId() + "/" + entry.key());
        }

        @Override
        public void membersChanged(Map<String, Gossip.Member> byName) {
            members = new TreeSet<>(byName.keySet());
        }

        @Override
        public void sendDatagram(InetSocketAddress to, byte[] message) {
            if (world.faultsEnded() || random.nextInt(LOST) != 0) {
                send(to, other -> other.core.handleDatagram(address, ByteBuffer.wrap(message)));
            }
        }

        @Override
        public void sendStream(
                InetSocketAddress to, byte[] message, long timeoutMillis, @Nullable Consumer<ByteBuffer> answer) {
            long until = nowMillis() + timeoutMillis;
            send(to, other -> {
                byte[] reply = other.core.handleStream(ByteBuffer.wrap(message));
                if (reply != null && answer != null) {
                    other.send(address, self -> {
                        if (self == this && nowMillis() <= until) {
                            answer.accept(ByteBuffer.wrap(reply));
                        }
                    });
                }
            });
        }

        /** Delivers a message to another daemon, if it is reachable and alive. */
        private void send(InetSocketAddress to, Consumer<GossipNode> what) {
            GossipNode first = talkers.get(to);
            SimulatedHost from = process.host();
            if (first == null || !world.network().isReachable(from, first.process.host())) {
                return;
            }
            long latency =
                    1 + random.nextInt(LATENCY_SPREAD_NANOS) + world.network().slowNanos(from, first.process.host());
            world.time().afterNanos(latency, () -> {
                GossipNode now = talkers.get(to);
                if (now != null) {
                    now.process.run(() -> now.act(() -> what.accept(now)));
                }
            });
        }

        @Override
        public String toString() {
            return process.host() + " (" + name + ")";
        }
    }
}
