package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Measures gossip in clusters that one machine cannot run in real time: the nodes take turns on one thread, in virtual
 * time, without sockets and encryption. Ten nodes join per second. Arguments: the cluster sizes.
 */
final class GossipScaleBenchmark {
    private static final String NETWORK = "0123456789abcdefghijklmno";
    private static final int ENTRIES_EACH = 2;
    private static final int JOIN_MILLIS = 100;
    private static final int IDLE_SECONDS = 60;
    private static final int CONVERGENCE_MILLIS_MAX = 300_000;

    private record Event(long atMillis, long number, Runnable action) {}

    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::atMillis).thenComparingLong(Event::number));
    private final Map<InetSocketAddress, VirtualNode> nodes = new HashMap<>();
    private long now;
    private long eventCount;
    private long sentBytes;
    private long knownEntries;

    public static void main(String[] arguments) throws UnknownHostException {
        System.out.println(
                "| nodes | all converged after the last join | CPU per node for all joins | a change reaches all"
                        + " | idle CPU per node | idle traffic per node | heap per node |\n|---|---|---|---|---|---|---|");
        for (String count : arguments) {
            new GossipScaleBenchmark().measure(Integer.parseInt(count));
        }
    }

    private void measure(int count) throws UnknownHostException {
        long heapBefore = heapBytes();
        long start = cpuNanos();
        for (int i = 0; i < count; i++) {
            new VirtualNode(i).start();
            run(JOIN_MILLIS);
        }
        long entries = (long) count * (count - 1) * ENTRIES_EACH;
        long convergenceMillis = runUntilKnown(entries);
        run(IDLE_SECONDS * 1000 / 2);
        long joinNanos = cpuNanos() - start;
        long heap = heapBytes() - heapBefore;
        start = cpuNanos();
        sentBytes = 0;
        run(IDLE_SECONDS * 1000);
        double idleNanos = (double) (cpuNanos() - start);
        long idleBytes = sentBytes;
        node(address(count / 2)).put("change");
        System.out.printf(
                "| %d | %d ms | %d ms | %d ms | %.3f %% | %d B/s | %d KiB |%n",
                count,
                convergenceMillis,
                joinNanos / 1_000_000 / count,
                runUntilKnown(entries + count - 1),
                idleNanos / 1e7 / IDLE_SECONDS / count,
                idleBytes / IDLE_SECONDS / count,
                heap / 1024 / count);
    }

    private long runUntilKnown(long entries) {
        long start = now;
        while (knownEntries < entries) {
            if (now - start > CONVERGENCE_MILLIS_MAX) {
                throw new IllegalStateException("no convergence: " + knownEntries + " of " + entries + " entries");
            }
            run(10);
        }
        return now - start;
    }

    private void after(long millis, Runnable action) {
        events.add(new Event(now + millis, eventCount++, action));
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

    private VirtualNode node(InetSocketAddress address) {
        return Objects.requireNonNull(nodes.get(address));
    }

    private static InetSocketAddress address(int number) throws UnknownHostException {
        return new InetSocketAddress(
                InetAddress.getByAddress(new byte[] {10, 0, (byte) (number >> 8), (byte) number}), 7946);
    }

    private static long cpuNanos() {
        return ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
    }

    private static long heapBytes() {
        System.gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }

    private final class VirtualNode implements Gossip.Listener, GossipTransport {
        private final String name;
        private final InetSocketAddress address;
        private final GossipCore core;
        private long wakeMillis = Long.MAX_VALUE;

        VirtualNode(int number) throws UnknownHostException {
            name = "node" + number;
            address = address(number);
            core = new GossipCore(name, address, Gossip.META, this, this, new Random(number), now);
        }

        void start() throws UnknownHostException {
            nodes.put(address, this);
            core.setSeeds(List.of(address(0)));
            core.start(now);
            act(() -> core.join(NETWORK));
            for (int i = 0; i < ENTRIES_EACH; i++) {
                put(name + "-" + i);
            }
        }

        void put(String key) {
            // The size of a task's entry.
            act(() -> core.put(NETWORK, Gossip.PEERS, key, ByteString.copyFrom(new byte[60])));
        }

        void act(Runnable action) {
            core.advance(now);
            action.run();
            long next = core.nextDeadline();
            if (next < wakeMillis) {
                wakeMillis = next;
                after(Math.max(0, next - now), () -> {
                    if (wakeMillis <= now) {
                        wakeMillis = Long.MAX_VALUE;
                        act(() -> {});
                    }
                });
            }
        }

        @Override
        public void put(Gossip.Entry entry) {
            knownEntries++;
        }

        @Override
        public void removed(Gossip.Entry entry) {
            knownEntries--;
        }

        @Override
        public void membersChanged(Map<String, Gossip.Member> byName) {}

        @Override
        public void sendDatagram(InetSocketAddress to, byte[] message) {
            sentBytes += message.length;
            VirtualNode peer = node(to);
            after(1, () -> peer.act(() -> peer.core.handleDatagram(address, ByteBuffer.wrap(message))));
        }

        @Override
        public void sendStream(
                InetSocketAddress to, byte[] message, long timeoutMillis, @Nullable Consumer<ByteBuffer> answer) {
            sentBytes += message.length;
            VirtualNode peer = node(to);
            after(
                    3,
                    () -> peer.act(() -> {
                        byte[] reply = peer.core.handleStream(ByteBuffer.wrap(message));
                        if (reply != null && answer != null) {
                            sentBytes += reply.length;
                            after(1, () -> act(() -> answer.accept(ByteBuffer.wrap(reply))));
                        }
                    }));
        }
    }
}
