package io.skep.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.gossip.Gossip.Entry;
import io.skep.gossip.Gossip.Listener;
import io.skep.gossip.Gossip.Member;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests nodes on real sockets, each on its own loopback address. */
@Timeout(60)
class GossipNodeTest {
    private static final String NETWORK = "0123456789abcdefghijklmno";

    /** Records the events that a node receives. */
    private static final class RecordingListener implements Listener {
        private final Map<String, String> entries = new TreeMap<>();
        private Map<String, Member> members = Map.of();
        private int removals;

        @Override
        public synchronized void put(Entry entry) {
            entries.put(entry.key(), entry.value().toStringUtf8() + " of " + entry.owner());
            notifyAll();
        }

        @Override
        public synchronized void removed(Entry entry) {
            entries.remove(entry.key());
            removals++;
            notifyAll();
        }

        @Override
        public synchronized void membersChanged(Map<String, Member> byName) {
            members = byName;
            notifyAll();
        }

        synchronized void await(BooleanSupplier expected) throws InterruptedException {
            long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(20);
            while (!expected.getAsBoolean()) {
                long left = TimeUnit.NANOSECONDS.toMillis(end - System.nanoTime());
                assertThat(left).as("%s %s", entries, members).isPositive();
                wait(left);
            }
        }

        void awaitEntries(Map<String, String> expected) throws InterruptedException {
            await(() -> entries.equals(expected));
        }

        void awaitMembers(String... names) throws InterruptedException {
            await(() -> members.keySet().equals(Set.of(names)));
        }
    }

    @Test
    void propagatesEntries() throws Exception {
        int port = freePort();
        RecordingListener heardByOne = new RecordingListener();
        RecordingListener heardByTwo = new RecordingListener();
        try (GossipNode one = node("one", "127.77.0.1", port, heardByOne);
                GossipNode two = node("two", "127.77.0.2", port, heardByTwo)) {
            one.setKeys(keys(1, 2, 3));
            one.join(NETWORK);
            one.put(NETWORK, Gossip.PEERS, "early", ByteString.copyFromUtf8("a"));
            // One rotation later.
            two.setKeys(keys(2, 3, 4));
            two.join(NETWORK);
            two.setSeeds(List.of(InetAddress.getByName("127.77.0.1")));
            heardByOne.awaitMembers("one", "two");
            heardByTwo.awaitMembers("one", "two");
            assertThat(heardByTwo.members.values()).allMatch(Member::isSkep);
            heardByTwo.awaitEntries(Map.of("early", "a of one"));

            // These changes must arrive by broadcast: the test waits less than the 30 s between bulk syncs.
            two.put(NETWORK, Gossip.PEERS, "late", ByteString.copyFromUtf8("b"));
            heardByOne.awaitEntries(Map.of("late", "b of two"));
            two.put(NETWORK, Gossip.PEERS, "late", ByteString.copyFromUtf8("c"));
            heardByOne.awaitEntries(Map.of("late", "c of two"));
            one.remove(NETWORK, Gossip.PEERS, "early");
            heardByTwo.awaitEntries(Map.of());

            one.setKeys(keys(2, 3, 4));
            two.setKeys(keys(3, 4, 5));
            // Larger than a network's MTU.
            String text = "x".repeat(20_000);
            one.put(NETWORK, Gossip.PEERS, "long", ByteString.copyFromUtf8(text));
            heardByTwo.awaitEntries(Map.of("long", text + " of one"));

            two.leaveCluster();
            heardByOne.awaitMembers("one");
            heardByOne.awaitEntries(Map.of());
        }
    }

    @Test
    void aManagerInvitesAnEngineThatDoesNotLookForIt() throws Exception {
        int port = freePort();
        RecordingListener heard = new RecordingListener();
        List<InetAddress> workers = List.of(InetAddress.getByName("127.77.0.2"));
        try (GossipNode manager = node("manager", "127.77.0.1", port, heard);
                GossipNode worker = node("worker", "127.77.0.2", port, new RecordingListener())) {
            worker.setKeys(keys(1, 2, 3));
            manager.setKeys(keys(1, 2, 3));
            manager.setDockerEngines(() -> workers);
            heard.awaitMembers("manager", "worker");
        }
    }

    /** The nodes get the new keys one after another, and each publishes entries in the meantime. */
    @Test
    void keyRotationLosesNoNode() throws Exception {
        int port = freePort();
        List<RecordingListener> heard =
                List.of(new RecordingListener(), new RecordingListener(), new RecordingListener());
        List<GossipNode> nodes = new ArrayList<>();
        try {
            for (int i = 0; i < heard.size(); i++) {
                nodes.add(node("node" + i, "127.77.1." + (i + 1), port, heard.get(i)));
                start(nodes.get(i), "127.77.1.1");
            }
            for (RecordingListener each : heard) {
                each.awaitMembers("node0", "node1", "node2");
            }
            for (int first = 2; first < 5; first++) {
                for (GossipNode told : nodes) {
                    told.setKeys(keys(first, first + 1, first + 2));
                    for (int i = 0; i < nodes.size(); i++) {
                        String key = first + " " + nodes.indexOf(told) + " " + i;
                        nodes.get(i).put(NETWORK, Gossip.PEERS, key, ByteString.copyFromUtf8("v"));
                        for (RecordingListener other : heard) {
                            if (other != heard.get(i)) {
                                other.await(() -> other.entries.containsKey(key));
                            }
                        }
                    }
                }
            }
            for (RecordingListener each : heard) {
                each.awaitMembers("node0", "node1", "node2");
                assertThat(each.removals).isZero();
            }
        } finally {
            nodes.forEach(GossipNode::close);
        }
    }

    /** Peers keep the entries that the restarted node puts again. */
    @Test
    void restartedNodeIsNotDeclaredDead() throws Exception {
        int port = freePort();
        RecordingListener heard = new RecordingListener();
        try (GossipNode one = node("one", "127.77.0.1", port, heard)) {
            one.setKeys(keys(1, 2, 3));
            one.join(NETWORK);
            try (GossipNode two = node("two", "127.77.0.2", port, new RecordingListener())) {
                start(two, "127.77.0.1");
                two.put(NETWORK, Gossip.PEERS, "kept", ByteString.copyFromUtf8("a"));
                heard.awaitEntries(Map.of("kept", "a of two"));
            }
            RecordingListener heardByNext = new RecordingListener();
            try (GossipNode two = node("two", "127.77.0.2", port, heardByNext)) {
                start(two, "127.77.0.1");
                heardByNext.awaitMembers("one", "two");
                two.put(NETWORK, Gossip.PEERS, "kept", ByteString.copyFromUtf8("b"));
                heard.awaitEntries(Map.of("kept", "b of two"));
            }
        }
    }

    @Test
    void closesUnderALockThatItsListenerWaitsFor() throws Exception {
        int port = freePort();
        CountDownLatch told = new CountDownLatch(1);
        Object lock = new Object();
        GossipNode one = node("one", "127.77.0.1", port, new Listener() {
            @Override
            public void put(Entry entry) {}

            @Override
            public void removed(Entry entry) {}

            @Override
            public void membersChanged(Map<String, Member> byName) {
                told.countDown();
                synchronized (lock) {
                    assertThat(byName).containsKey("one");
                }
            }
        });
        synchronized (lock) {
            start(one, "127.77.0.1");
            told.await();
            one.close();
            node("one", "127.77.0.1", port, new RecordingListener()).close();
        }
    }

    private static void start(GossipNode node, String seed) throws IOException {
        node.setKeys(keys(1, 2, 3));
        node.join(NETWORK);
        node.setSeeds(List.of(InetAddress.getByName(seed)));
    }

    private static GossipNode node(String name, String address, int port, Listener listener) throws IOException {
        InetAddress host = InetAddress.getByName(address);
        return new GossipNode(name, new InetSocketAddress(host, port), host, listener);
    }

    private static int freePort() throws IOException {
        try (DatagramSocket socket = new DatagramSocket()) {
            return socket.getLocalPort();
        }
    }

    private static List<Gossip.Key> keys(int... times) {
        return Arrays.stream(times)
                .mapToObj(time -> new Gossip.Key(
                        ByteString.copyFrom(new byte[15]).concat(ByteString.copyFrom(new byte[] {(byte) time})), time))
                .toList();
    }
}
