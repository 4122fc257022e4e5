package io.skep.network.floating;

import io.skep.network.floating.ElectionMessage.MessageType;
import java.util.function.IntSupplier;

/**
 * One candidate's part in the election of the floating address's holder. It needs neither a quorum nor a list of
 * candidates: containers outlive the quorum, and two holders damage no data.
 *
 * <p>The holder renews the address and announces it every second. When the announcements stop, the others probe, and
 * the one with the best rank takes the address if no host responds. The kernel of a dead or frozen daemon responds
 * until the address expires there. A holder is never preempted, except by a better one after a partition. One without a
 * working proxy hands over to a candidate that has one, and that says so by probing after each announcement.
 *
 * <p>Deterministic, and not thread-safe. Times are from a monotonic clock. Pass all waiting messages to
 * {@link #receive} before calling {@link #tick}.
 */
public final class AddressElection {
    public static final int LIFETIME_SECONDS = 5;

    /**
     * Added to the rank of a candidate without a working proxy, so to all while the proxy is off. Other ranks are
     * lower.
     */
    static final int RANK_WITHOUT_PROXY = 4;

    /** A handover breaks connections, so it waits out a proxy that is only starting. */
    private static final long HANDOVER_MILLIS = 10_000;

    /** Shorter than the lifetime, so that a late renewal cannot bring back an expired address. */
    private static final long RENEWABLE_MILLIS = LIFETIME_SECONDS * 1000L - 500;

    private static final long RENEW_MILLIS = 1000;
    private static final long SILENCE_MILLIS = 1500;
    private static final long PROBE_MILLIS = 100;
    private static final int PROBES = 10;
    private static final int PROBES_AFTER_RELEASE = 3;

    /** The holder probes too, to find a device that has been given the same address. */
    private static final int RENEWALS_PER_PROBE = 5;

    /** Longer than the address outlives a frozen holder, and than two intervals of the holder's probes. */
    private static final long CONFLICT_MILLIS = 12_000;

    /** The election's effects on its host. */
    public interface Effects {
        /** Adds the address, or renews it, for {@link AddressElection#LIFETIME_SECONDS}. */
        void assign();

        void remove();

        void broadcast(ElectionMessage message);
    }

    private final String macAddress;
    private final IntSupplier rank;
    private final Effects effects;

    private boolean holding;
    private long deadlineMillis;
    private int probesLeft = PROBES;
    private long renewedMillis;
    private long renewals;

    /** The host that uses the address without announcing it, or empty. */
    private String user = "";

    private long userFirstSeenMillis;
    private long userLastSeenMillis;

    // The latest unbroken series of probes from candidates with a proxy, while this holder had none.
    private long offerFirstSeenMillis;
    private long offerExpiryMillis = Long.MIN_VALUE;

    public AddressElection(String macAddress, IntSupplier rank, Effects effects, long nowMillis) {
        this.macAddress = macAddress;
        this.rank = rank;
        this.effects = effects;
        this.deadlineMillis = nowMillis;
    }

    public boolean isHolding() {
        return holding;
    }

    /** Returns the MAC address of another device that keeps using the address, or an empty string. */
    public String conflict() {
        return userLastSeenMillis - userFirstSeenMillis >= CONFLICT_MILLIS ? user : "";
    }

    /** Returns when {@link #tick} is due. */
    public long deadlineMillis() {
        return deadlineMillis;
    }

    public void tick(long nowMillis) {
        expire(nowMillis);
        if (nowMillis < deadlineMillis) {
            return;
        }
        if (nowMillis - deadlineMillis > SILENCE_MILLIS) {
            // This process was stalled, so its earlier probes prove nothing.
            probesLeft = PROBES;
        }
        if (holding || probesLeft == 0) {
            hold(nowMillis);
        } else {
            probesLeft--;
            deadlineMillis = nowMillis + PROBE_MILLIS;
            send(MessageType.PROBE);
        }
    }

    /** Handles a message from another host. */
    public void receive(ElectionMessage message, long nowMillis) {
        expire(nowMillis);
        trackUser(message, nowMillis);
        boolean outranked = message.outranks(rank.getAsInt(), macAddress);
        if (holding) {
            if (message.type() == MessageType.ANNOUNCE && outranked) {
                release();
                standBy(nowMillis);
            } else if (message.type() == MessageType.ANNOUNCE || message.type() == MessageType.RELEASE) {
                // Clients may have learned the other holder's MAC address.
                send(MessageType.ANNOUNCE);
            } else if (message.type() == MessageType.PROBE && hasProxy(message.rank()) && !hasProxy(rank.getAsInt())) {
                considerHandover(nowMillis);
            }
        } else if (message.type() == MessageType.RELEASE) {
            probesLeft = PROBES_AFTER_RELEASE;
            deadlineMillis = nowMillis;
        } else if (message.type() != MessageType.PROBE || outranked) {
            standBy(nowMillis);
            if (message.type() == MessageType.ANNOUNCE && !hasProxy(message.rank()) && hasProxy(rank.getAsInt())) {
                send(MessageType.PROBE);
            }
        }
    }

    private static boolean hasProxy(int rank) {
        return rank < RANK_WITHOUT_PROXY;
    }

    private void considerHandover(long nowMillis) {
        if (nowMillis > offerExpiryMillis) {
            offerFirstSeenMillis = nowMillis;
        }
        offerExpiryMillis = nowMillis + RENEW_MILLIS + SILENCE_MILLIS;
        // No candidate takes an address that another device uses.
        if (nowMillis - offerFirstSeenMillis >= HANDOVER_MILLIS && user.isEmpty()) {
            release();
            standBy(nowMillis);
        }
    }

    /** Gives up the address, if this candidate holds it, so that another one takes it at once. */
    public void release() {
        if (holding) {
            holding = false;
            probesLeft = PROBES;
            effects.remove();
            send(MessageType.RELEASE);
        }
    }

    private void hold(long nowMillis) {
        effects.assign();
        holding = true;
        renewedMillis = nowMillis;
        deadlineMillis = nowMillis + RENEW_MILLIS;
        send(MessageType.ANNOUNCE);
        if (++renewals % RENEWALS_PER_PROBE == 0) {
            send(MessageType.PROBE);
        }
    }

    private void standBy(long nowMillis) {
        probesLeft = PROBES;
        deadlineMillis = nowMillis + SILENCE_MILLIS;
    }

    private void expire(long nowMillis) {
        if (holding && nowMillis - renewedMillis >= RENEWABLE_MILLIS) {
            release();
        }
        if (nowMillis - userLastSeenMillis >= CONFLICT_MILLIS) {
            user = "";
        }
    }

    private void trackUser(ElectionMessage message, long nowMillis) {
        if (message.type() == MessageType.ANNOUNCE) {
            user = "";
        } else if (message.type() == MessageType.IN_USE) {
            if (user.isEmpty()) {
                user = message.macAddress();
                userFirstSeenMillis = nowMillis;
            }
            userLastSeenMillis = nowMillis;
        }
    }

    private void send(MessageType type) {
        effects.broadcast(new ElectionMessage(type, rank.getAsInt(), macAddress));
    }
}
