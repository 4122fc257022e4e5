package io.skep.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.gossip.Gossip.Entry;
import io.skep.gossip.Gossip.Listener;
import io.skep.gossip.Gossip.Member;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs many nodes in virtual time with message loss and delay, partitions, crashes, graceful leaves, restarts and
 * address reuse. After the faults stop, all nodes of a network must have exactly the entries of the live owners.
 */
class GossipSimulationTest {
    private static final List<String> NETWORKS = List.of("net-a", "net-b", "net-c");

    /** Long enough to detect all failed nodes, even with timeouts extended by a poor local health score. */
    private static final int SETTLE_MILLIS_MAX = 120_000;

    private record Event(long atMillis, long number, Runnable action) {}

    /** All nodes and the network between them. */
    private static final class SimulatedCluster {
        private final Random random;
        private final PriorityQueue<Event> events =
                new PriorityQueue<>(Comparator.comparingLong(Event::atMillis).thenComparingLong(Event::number));
        private final Map<InetSocketAddress, SimulatedNode> hosts =
                new TreeMap<>(Comparator.comparing(Object::toString));
        private long now = 1_000_000;
        private long number;
        private int names;
        private double loss;
        private boolean cut;

        private SimulatedCluster(long seed) {
            random = new Random(seed);
        }

        private void after(long millis, Runnable action) {
            events.add(new Event(now + millis, number++, action));
        }

        private void run(long millis) {
            long end = now + millis;
            for (Event next = events.peek(); next != null && next.atMillis <= end; next = events.peek()) {
                events.remove();
                now = next.atMillis;
                next.action.run();
            }
            now = end;
        }

        private SimulatedNode start(int address, @Nullable String name) {
            SimulatedNode host = new SimulatedNode(this, address, name == null ? "node" + names++ : name);
            hosts.put(host.address, host);
            host.core.setSeeds(seeds());
            host.core.start(now);
            host.wake();
            return host;
        }

        /** Returns a few live nodes to use as seeds, in place of the managers. */
        private List<InetSocketAddress> seeds() {
            return hosts.keySet().stream().limit(3).toList();
        }

        private boolean passes(InetSocketAddress from, InetSocketAddress to) {
            return !cut || side(from) == side(to);
        }

        private static int side(InetSocketAddress address) {
            return address.getAddress().getAddress()[3] & 1;
        }

        private static InetSocketAddress address(int number) {
            try {
                return new InetSocketAddress(
                        InetAddress.getByAddress(new byte[] {10, 0, (byte) (number >> 8), (byte) number}), 7946);
            } catch (UnknownHostException e) {
                throw new IllegalStateException(e);
            }
        }

        private List<SimulatedNode> living() {
            return new ArrayList<>(hosts.values());
        }

        private SimulatedNode any() {
            List<SimulatedNode> living = living();
            return living.get(random.nextInt(living.size()));
        }

        /** Returns the expected entries of a network: those that its members have put. */
        private Map<String, String> truth(String network) {
            Map<String, String> truth = new TreeMap<>();
            for (SimulatedNode host : hosts.values()) {
                if (host.joined.contains(network)) {
                    host.own.forEach((key, value) -> {
                        if (key.startsWith(network)) {
                            truth.put(key, value + " of " + host.name);
                        }
                    });
                }
            }
            return truth;
        }

        /** Describes a node's divergence from the expected state; empty if all have converged. */
        private String wrong() {
            Set<String> names = new TreeSet<>();
            hosts.values().forEach(host -> names.add(host.name));
            for (SimulatedNode host : hosts.values()) {
                if (!host.members.equals(names)) {
                    return host.name + " knows the members " + host.members + " instead of " + names;
                }
                Map<String, String> expected = new TreeMap<>();
                for (String network : host.joined) {
                    expected.putAll(truth(network));
                }
                expected.values().removeIf(value -> value.endsWith(" of " + host.name));
                if (!host.heard.equals(expected)) {
                    return host.name + " knows the entries " + host.heard + " instead of " + expected;
                }
            }
            return "";
        }

        /** Stops the faults, and runs until all nodes have converged. */
        private void settle() {
            cut = false;
            loss = 0;
            living().forEach(host -> host.act(() -> host.core.setSeeds(seeds())));
            long start = now;
            while (!wrong().isEmpty() && now - start < SETTLE_MILLIS_MAX) {
                run(1000);
            }
            assertThat(wrong()).isEmpty();
        }
    }

    private static final class SimulatedNode implements Listener, GossipTransport {
        private final SimulatedCluster world;
        private final InetSocketAddress address;
        private final String name;
        private final GossipCore core;
        private final Map<String, String> heard = new TreeMap<>();
        private Set<String> members = Set.of();
        private final Set<String> joined = new TreeSet<>();
        private final Map<String, String> own = new TreeMap<>();
        private long wakesMillis = Long.MAX_VALUE;

        private SimulatedNode(SimulatedCluster world, int address, String name) {
            this.world = world;
            this.address = SimulatedCluster.address(address);
            this.name = name;
            this.core = new GossipCore(
                    name, this.address, Gossip.META, this, this, new Random(world.random.nextLong()), world.now);
        }

        private boolean lives() {
            return world.hosts.get(address) == this;
        }

        private void wake() {
            long next = core.nextDeadline();
            if (next < wakesMillis) {
                wakesMillis = next;
                world.after(Math.max(0, next - world.now), () -> {
                    if (lives() && wakesMillis <= world.now) {
                        wakesMillis = Long.MAX_VALUE;
                        core.advance(world.now);
                        wake();
                    }
                });
            }
        }

        private void act(Runnable action) {
            core.advance(world.now);
            action.run();
            wake();
        }

        private void join(String network) {
            joined.add(network);
            act(() -> core.join(network));
        }

        private void leave(String network) {
            joined.remove(network);
            own.keySet().removeIf(key -> key.startsWith(network));
            act(() -> core.leave(network));
        }

        private void put(String network, String key, String value) {
            own.put(network + "/" + key, value);
            act(() -> core.put(network, Gossip.PEERS, key, ByteString.copyFromUtf8(value)));
        }

        private void remove(String networkAndKey) {
            own.remove(networkAndKey);
            String[] parts = networkAndKey.split("/", -1);
            act(() -> core.remove(parts[0], Gossip.PEERS, parts[1]));
        }

        private void die() {
            world.hosts.remove(address, this);
        }

        @Override
        public void put(Entry entry) {
            heard.put(entry.networkId() + "/" + entry.key(), entry.value().toStringUtf8() + " of " + entry.owner());
        }

        @Override
        public void removed(Entry entry) {
            assertThat(heard.remove(entry.networkId() + "/" + entry.key()))
                    .isEqualTo(entry.value().toStringUtf8() + " of " + entry.owner());
        }

        @Override
        public void membersChanged(Map<String, Member> byName) {
            members = new TreeSet<>(byName.keySet());
        }

        @Override
        public void sendDatagram(InetSocketAddress to, byte[] message) {
            if (world.random.nextDouble() < world.loss || !world.passes(address, to)) {
                return;
            }
            world.after(1 + world.random.nextInt(4), () -> {
                SimulatedNode host = world.hosts.get(to);
                if (host != null) {
                    host.act(() -> host.core.handleDatagram(address, ByteBuffer.wrap(message)));
                }
            });
        }

        @Override
        public void sendStream(
                InetSocketAddress to, byte[] message, long timeoutMillis, @Nullable Consumer<ByteBuffer> answer) {
            if (!world.passes(address, to)) {
                return;
            }
            world.after(2 + world.random.nextInt(8), () -> {
                SimulatedNode host = world.hosts.get(to);
                if (host == null) {
                    return;
                }
                byte[][] reply = {null};
                host.act(() -> reply[0] = host.core.handleStream(ByteBuffer.wrap(message)));
                if (reply[0] != null && answer != null) {
                    world.after(1 + world.random.nextInt(4), () -> {
                        if (lives()) {
                            act(() -> answer.accept(ByteBuffer.wrap(reply[0])));
                        }
                    });
                }
            });
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4})
    void convergesAfterFaults(long seed) {
        SimulatedCluster world = new SimulatedCluster(seed);
        int count = 4 + world.random.nextInt(16);
        for (int i = 0; i < count; i++) {
            SimulatedNode host = world.start(i, null);
            join(world, host);
            world.run(world.random.nextInt(200));
        }
        for (int round = 0; round < 2; round++) {
            for (int step = 0; step < 120; step++) {
                trouble(world, count);
                world.run(world.random.nextInt(600));
            }
            world.settle();
        }
    }

    private static void join(SimulatedCluster world, SimulatedNode host) {
        for (String network : NETWORKS) {
            if (world.random.nextInt(3) > 0) {
                host.join(network);
                host.put(network, host.name + "-" + world.number++, "v" + world.number);
            }
        }
    }

    private static void trouble(SimulatedCluster world, int count) {
        SimulatedNode host = world.any();
        String network = NETWORKS.get(world.random.nextInt(NETWORKS.size()));
        switch (world.random.nextInt(20)) {
            case 0 -> world.cut = !world.cut;
            case 1 -> world.loss = world.random.nextInt(4) * 0.1;
            case 2 -> {
                if (world.hosts.size() > 3) {
                    host.die();
                }
            }
            case 3 -> {
                if (world.hosts.size() > 3) {
                    host.act(host.core::leaveCluster);
                    world.after(1000, host::die);
                    world.run(1000);
                }
            }
            case 4, 5 -> {
                // Start a new node, possibly at a departed node's address, or restart one under its old name.
                int address = world.random.nextInt(count);
                SimulatedNode before = world.hosts.get(SimulatedCluster.address(address));
                String name = before != null && world.random.nextBoolean() ? before.name : null;
                join(world, world.start(address, name));
            }
            case 6 -> host.join(network);
            case 7 -> host.leave(network);
            case 8, 9, 10 -> host.own.keySet().stream().findAny().ifPresent(host::remove);
            default -> {
                if (host.joined.contains(network)) {
                    host.put(network, host.name + "-" + world.random.nextInt(10), "v" + world.number);
                }
            }
        }
    }

    /** A container may be unknown to its peers for at most half a second. */
    @Test
    void propagatesChangesWithinHalfASecond() {
        SimulatedCluster world = new SimulatedCluster(7);
        for (int i = 0; i < 60; i++) {
            world.start(i, null).join("net-a");
            world.run(10);
        }
        world.settle();
        for (int i = 0; i < 10; i++) {
            world.any().put("net-a", "key" + i, "v");
            world.run(500);
            assertThat(world.wrong()).isEmpty();
        }
    }

    /** With 500 nodes, as in bin/trial network-soak, a few miss a broadcast and detect that by checksums. */
    @Test
    void aHundredChangesReachAllNodesInSpiteOfLoss() {
        SimulatedCluster world = new SimulatedCluster(11);
        for (int i = 0; i < Integer.getInteger("skep.soak.nodes", 40); i++) {
            world.start(i, null).join("net-a");
            world.run(10);
        }
        world.settle();
        world.run(10_000);
        world.loss = 0.05;

        for (int i = 0; i < 100; i++) {
            world.any().put("net-a", "key" + i, "v");
            world.run(10);
        }
        world.run(Long.getLong("skep.soak.spreadMillis", 1000));

        assertThat(world.wrong()).isEmpty();
    }

    /** Five managers, two of them on one side: each node has a seed that answers, and has never met the other side. */
    @Test
    void partitionsWithSeedsMerge() {
        SimulatedCluster world = new SimulatedCluster(1);
        world.cut = true;
        List<InetSocketAddress> managers =
                IntStream.range(0, 5).mapToObj(SimulatedCluster::address).toList();
        for (int i = 0; i < 8; i++) {
            SimulatedNode host = world.start(i, null);
            host.act(() -> host.core.setSeeds(managers));
        }
        world.run(120_000);
        assertThat(world.wrong()).isNotEmpty();

        world.cut = false;
        world.run(45_000);

        assertThat(world.wrong()).isEmpty();
    }

    @Test
    void partitionedNodeRejoinsWhileSeedsAreDown() {
        SimulatedCluster world = new SimulatedCluster(1);
        for (int address : List.of(0, 2, 4, 6, 7)) {
            world.start(address, null);
        }
        world.settle();
        world.cut = true;
        world.living().subList(0, 3).forEach(SimulatedNode::die);
        world.run(300_000);
        assertThat(world.wrong()).isNotEmpty();

        world.cut = false;
        world.run(SETTLE_MILLIS_MAX + 5000);

        assertThat(world.wrong()).isEmpty();
    }

    /** A sole manager has no seeds, and its peers do not rejoin a seed that they consider alive. */
    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void restartedNodeWithoutSeedsFindsPeersWithinSeconds(long seed) {
        SimulatedCluster world = new SimulatedCluster(seed);
        for (int i = 0; i < 3; i++) {
            SimulatedNode host = world.start(i, null);
            host.join("net-a");
            host.put("net-a", host.name, "v");
        }
        world.settle();
        SimulatedNode before = world.living().getFirst();
        before.die();
        SimulatedNode again = new SimulatedNode(world, 0, before.name);
        world.hosts.put(again.address, again);
        again.core.start(world.now);
        again.wake();
        again.join("net-a");
        again.put("net-a", again.name, "v");
        world.run(5000);
        assertThat(world.wrong()).isEmpty();
    }

    /** A short partition only loses broadcasts. A longer one also gets some or all nodes declared dead. */
    @ParameterizedTest
    @ValueSource(ints = {2, 4, 6, 9, 15, 25, 60, 600})
    void convergesWithinSecondsAfterPartitionHeals(int cutSeconds) {
        for (int seed = 0; seed < 10; seed++) {
            SimulatedCluster world = new SimulatedCluster(seed);
            for (int i = 0; i < 3 + seed % 4; i++) {
                SimulatedNode host = world.start(i, null);
                host.join("net-a");
                host.put("net-a", host.name, "v");
            }
            world.settle();
            world.run(70_000);

            world.cut = true;
            for (SimulatedNode host : world.living()) {
                host.remove("net-a/" + host.name);
                host.put("net-a", host.name + "-new", "v");
                host.join("net-b");
                host.put("net-b", host.name, "v");
            }
            world.run(1000L * cutSeconds);
            world.cut = false;
            world.run(8000);

            assertThat(world.wrong()).as("seed %d", seed).isEmpty();
        }
    }
}
