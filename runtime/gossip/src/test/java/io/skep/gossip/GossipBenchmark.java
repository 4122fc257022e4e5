package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.lang.management.ThreadMXBean;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * Measures the CPU time and memory per idle gossip node. All nodes run in one process, each on its own loopback
 * address. Arguments: {@code NODES SECONDS}.
 */
final class GossipBenchmark {
    private static final String NETWORK = "0123456789abcdefghijklmno";
    private static final int PORT = 17_946;
    private static final int ENTRIES_EACH = 10;
    private static final int JOINING_AT_ONCE = 10;
    private static final long PAUSE_NANOS = 200_000_000;

    private GossipBenchmark() {}

    public static void main(String[] arguments) throws Exception {
        int count = Integer.parseInt(arguments[0]);
        int seconds = Integer.parseInt(arguments[1]);
        AtomicInteger heard = new AtomicInteger();
        List<GossipNode> nodes = new ArrayList<>();
        long before = usedBytes();
        for (int i = 0; i < count; i++) {
            start(nodes, i, heard);
            // Join in batches: hundreds of concurrent joins would overload one machine.
            while ((i % JOINING_AT_ONCE == 0 || i == count - 1) && heard.get() < (i + 1) * i * ENTRIES_EACH) {
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        }
        // Retransmissions continue for a while after all nodes have converged.
        Thread.sleep(TimeUnit.SECONDS.toMillis(seconds / 2));
        long memory = usedBytes() - before;
        long begun = usedNanos();
        Thread.sleep(TimeUnit.SECONDS.toMillis(seconds));
        double used = usedNanos() - begun;
        System.out.printf(
                "%d nodes with %d entries each: %.2f %% of a core and %d KiB for a node%n",
                count, ENTRIES_EACH, 100 * used / TimeUnit.SECONDS.toNanos(seconds) / count, memory / 1024 / count);
        nodes.forEach(GossipNode::close);
    }

    private static void start(List<GossipNode> nodes, int number, AtomicInteger heard) throws Exception {
        InetAddress address =
                InetAddress.getByAddress(new byte[] {127, 78, (byte) ((number + 1) >> 8), (byte) (number + 1)});
        GossipNode node = new GossipNode(
                "node" + number, new InetSocketAddress(address, PORT), address, new CountingListener(heard));
        nodes.add(node);
        List<Gossip.Key> keys = new ArrayList<>();
        for (int time = 1; time <= 3; time++) {
            byte[] secret = new byte[16];
            secret[0] = (byte) time;
            keys.add(new Gossip.Key(ByteString.copyFrom(secret), time));
        }
        node.setKeys(keys);
        node.setSeeds(List.of(InetAddress.getByAddress(new byte[] {127, 78, 0, 1})));
        node.join(NETWORK);
        for (int i = 0; i < ENTRIES_EACH; i++) {
            // The size of a task's entry.
            node.put(NETWORK, Gossip.PEERS, number + "-" + i, ByteString.copyFrom(new byte[60]));
        }
    }

    /** Returns the CPU time of the gossip threads only, because the JIT compiler would dominate with few nodes. */
    private static long usedNanos() {
        ThreadMXBean threads = ManagementFactory.getThreadMXBean();
        long sum = 0;
        for (ThreadInfo each : threads.getThreadInfo(threads.getAllThreadIds())) {
            if (each != null && each.getThreadName().equals("gossip")) {
                sum += threads.getThreadCpuTime(each.getThreadId());
            }
        }
        return sum;
    }

    private static long usedBytes() {
        System.gc();
        long direct = ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class).stream()
                .mapToLong(BufferPoolMXBean::getMemoryUsed)
                .sum();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed() + direct;
    }

    /** Counts distinct remote entries. */
    private static final class CountingListener implements Gossip.Listener {
        private final AtomicInteger heard;
        private final Set<String> known = new HashSet<>();

        private CountingListener(AtomicInteger heard) {
            this.heard = heard;
        }

        @Override
        public void put(Gossip.Entry entry) {
            if (known.add(entry.key())) {
                heard.incrementAndGet();
            }
        }

        @Override
        public void removed(Gossip.Entry entry) {}

        @Override
        public void membersChanged(Map<String, Gossip.Member> byName) {}
    }
}
