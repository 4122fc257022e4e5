package io.skep.gossip;

import com.google.protobuf.ByteString;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One node's gossip protocol as a deterministic state machine: messages and time go in, messages and listener events
 * come out. It has no threads, clock, random source or sockets of its own, so a simulation can run hundreds of nodes
 * from a seed. {@link Memberlist} tracks members and {@link NetworkDb} replicates network tables; this class joins the
 * cluster through the seed addresses.
 */
public final class GossipCore {
    private static final int SEEK_MILLIS = 1000;
    private static final int SEEK_MILLIS_MAX = 10_000;
    private static final int INVITATIONS_AT_ONCE = 8;

    /** Limits the attempts per Docker Engine, which may be a member under another address, as behind NAT. */
    private static final int INVITATIONS_MAX = 6;

    private final TimerQueue timers;
    private final NetworkDb tables;
    private final TimerQueue.CoalescingTimer seek;
    private final Map<InetSocketAddress, Integer> invitations = new HashMap<>();
    private List<InetSocketAddress> seeds = List.of();
    private Supplier<List<InetSocketAddress>> engines = List::of;
    private long patienceMillis = SEEK_MILLIS;
    private boolean started;

    /**
     * Creates a node that sends nothing until it is started.
     *
     * @param name the unique node name; see {@link GossipNode#newName}
     * @param address the advertised address
     * @param meta the node's memberlist metadata
     * @param nowMillis monotonic, like all times passed to this class
     */
    public GossipCore(
            String name,
            InetSocketAddress address,
            String meta,
            Gossip.Listener listener,
            GossipTransport transport,
            RandomGenerator random,
            long nowMillis) {
        this.timers = new TimerQueue(nowMillis);
        this.tables = new NetworkDb(timers, transport, random, name, address, meta, listener);
        this.seek = timers.new CoalescingTimer(this::contactSeeds);
    }

    /** Starts the protocol, including the operations requested so far. */
    public void start(long nowMillis) {
        started = true;
        timers.advance(nowMillis);
        tables.start();
        seek.scheduleWithin(0);
    }

    public void setSeeds(List<InetSocketAddress> addresses) {
        if (!seeds.equals(addresses)) {
            seeds = addresses;
            patienceMillis = SEEK_MILLIS;
            seek.scheduleWithin(0);
        }
    }

    void setDockerEngines(Supplier<List<InetSocketAddress>> addresses) {
        engines = addresses;
        inviteEngines();
    }

    public void join(String networkId) {
        tables.join(networkId);
    }

    public void leave(String networkId) {
        tables.leave(networkId);
    }

    public void put(String networkId, String table, String key, ByteString value) {
        tables.put(networkId, table, key, value);
    }

    public void acknowledge(Gossip.Entry entry, Gossip.Change change) {
        tables.acknowledge(entry, change);
    }

    public void remove(String networkId, String table, String key) {
        tables.remove(networkId, table, key);
    }

    /** Announces a graceful leave, which takes a moment to reach the peers. */
    public void leaveCluster() {
        tables.leaveCluster();
        tables.membership().leave();
    }

    public void handleDatagram(InetSocketAddress from, ByteBuffer plain) {
        for (MemberlistMessage message : MemberlistCodec.readDatagram(plain)) {
            tables.membership().handleDatagram(from, message);
        }
    }

    /** Handles a stream message, and returns the response or null. */
    public byte @Nullable [] handleStream(ByteBuffer plain) {
        MemberlistMessage answer = tables.membership().handleStream(MemberlistCodec.readStream(plain));
        return answer == null ? null : MemberlistCodec.encodeStream(answer);
    }

    /** Whether no membership broadcasts remain to be sent. */
    public boolean isIdle() {
        return tables.membership().isIdle();
    }

    /** Runs the due timers. Also call it before each input, so that the input is handled at the current time. */
    public void advance(long nowMillis) {
        if (started) {
            timers.advance(nowMillis);
        }
    }

    public long nextDeadline() {
        return started ? timers.nextDeadline() : Long.MAX_VALUE;
    }

    private void inviteEngines() {
        if (!started) {
            return;
        }
        Set<InetSocketAddress> absent = new LinkedHashSet<>(engines.get());
        if (!absent.isEmpty()) {
            absent.removeAll(tables.membership().presentAddresses());
        }
        invitations.keySet().retainAll(absent);
        absent.removeIf(engine -> invitations.getOrDefault(engine, 0) >= INVITATIONS_MAX);
        for (InetSocketAddress engine :
                absent.stream().limit(INVITATIONS_AT_ONCE).toList()) {
            invitations.merge(engine, 1, Integer::sum);
            tables.membership().pushPull(engine, true, () -> {});
        }
    }

    /** Contacts all seeds while none is a live member: this node may be alone, or partitioned from them. */
    private void contactSeeds() {
        inviteEngines();
        Memberlist membership = tables.membership();
        InetSocketAddress self = membership.self().address;
        List<InetSocketAddress> others =
                seeds.stream().filter(seed -> !seed.equals(self)).toList();
        List<InetSocketAddress> absent =
                others.stream().filter(seed -> !membership.isPresent(seed)).toList();
        if (absent.size() < others.size() || others.isEmpty()) {
            // Both sides of a partition may have seeds. Only seeds look for each other then, to bound the traffic.
            if (seeds.contains(self)) {
                absent.forEach(seed -> membership.pushPull(seed, true, () -> {}));
            }
            patienceMillis = SEEK_MILLIS;
            seek.scheduleWithin(SEEK_MILLIS_MAX);
            return;
        }
        for (InetSocketAddress seed : others) {
            membership.pushPull(seed, true, () -> {});
        }
        seek.scheduleWithin(patienceMillis);
        patienceMillis = Math.min(2 * patienceMillis, SEEK_MILLIS_MAX);
    }
}
