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

    /** An engine that takes part under another address, as behind NAT, is not invited for ever. */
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
     * Makes a node that is silent until it is started.
     *
     * @param name of this node among others, see {@link GossipNode#newName}
     * @param address where others reach it
     * @param meta what it says of itself
     * @param nowMillis a time that only grows, as all times that it is given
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

    /** Starts to talk. What was wanted before is done now. */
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

    /** Takes a message of a stream and returns the answer, if there is one. */
    public byte @Nullable [] handleStream(ByteBuffer plain) {
        MemberlistMessage answer = tables.membership().handleStream(MemberlistCodec.readStream(plain));
        return answer == null ? null : MemberlistCodec.encodeStream(answer);
    }

    /** Whether there is nothing that others have still to be told. */
    public boolean isIdle() {
        return tables.membership().isIdle();
    }

    /** Does what has become due. To be called before each input too, so that it comes at the right time. */
    public void advance(long nowMillis) {
        if (started) {
            timers.advance(nowMillis);
        }
    }

    /** Returns when something is due next. */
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

    /** Asks all seeds while none of them is there: this node may be alone, or on the wrong side of a cut network. */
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
