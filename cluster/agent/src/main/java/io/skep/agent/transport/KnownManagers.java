package io.skep.agent.transport;

import io.skep.wire.Peer;
import io.skep.wire.WeightedPeer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The managers that a node can connect to, weighted by the outcome of recent calls.
 *
 * <p>A weight is a moving average of observations. Managers are picked at random in proportion to their weight, so
 * workers spread over a healthy cluster and rarely try a dead manager. If no weight is positive, they are tried
 * round-robin, which finds a sole survivor quickly. A peer is a node ID plus an address, so a manager with a new
 * address is a new peer. Thread-safe.
 */
public final class KnownManagers {
    /** The weight of a manager that responded or is listed by another. */
    public static final long WEIGHT_GOOD = 10;

    /** The weight of a failed RPC or a closed session. */
    public static final long WEIGHT_BAD = -10;

    private static final double SMOOTHING = 0.5;
    private static final double WEIGHT_LIMIT = 256;
    private static final double BIAS = 0.001;

    private final RandomGenerator random;
    private final Map<Peer, Double> weights = new LinkedHashMap<>();
    private final Map<Peer, Long> lastTries = new LinkedHashMap<>();
    private long tries;
    private @Nullable Peer current;

    public KnownManagers(RandomGenerator random) {
        this.random = random;
    }

    /** Records an observation. Ignores a manager without an address. */
    public synchronized void observe(Peer peer, long weight) {
        if (peer.getAddr().isEmpty()) {
            return;
        }
        if (weight < 0) {
            lastTries.put(peer, ++tries);
        }
        double before = weights.getOrDefault(peer, 0.0);
        double clipped = Math.clamp((double) weight, -WEIGHT_LIMIT, WEIGHT_LIMIT);
        weights.put(peer, weights.containsKey(peer) ? before + SMOOTHING * (clipped - before) : clipped);
    }

    /** Replaces the managers with those of a session message. Ignores an empty list, which would strand the node. */
    public synchronized void replace(Collection<WeightedPeer> listed) {
        List<Peer> named = new ArrayList<>();
        for (WeightedPeer each : listed) {
            if (!each.getPeer().getAddr().isEmpty()) {
                observe(each.getPeer(), each.getWeight());
                named.add(each.getPeer());
            }
        }
        if (!named.isEmpty()) {
            weights.keySet().retainAll(named);
            lastTries.keySet().retainAll(named);
        }
    }

    /** Adds managers from a secondary source. New ones are tried as rarely as unreachable ones. */
    public synchronized void addCandidates(Collection<Peer> peers) {
        for (Peer peer : peers) {
            if (!peer.getAddr().isEmpty()) {
                weights.putIfAbsent(peer, 0.0);
            }
        }
    }

    /** Records the manager with which the node has a session; null when that ends. */
    public synchronized void setCurrent(@Nullable Peer peer) {
        current = peer;
    }

    /** Returns the manager of the node's session, or else picks one. */
    public synchronized @Nullable Peer pickCurrent() {
        return current == null ? pick() : current;
    }

    /** Picks a manager, or null when none is known. */
    public synchronized @Nullable Peer pick() {
        boolean someoneDoesWell = weights.values().stream().anyMatch(weight -> weight > 0);
        Peer picked = someoneDoesWell ? pickByWeight() : pickRoundRobin();
        if (picked != null) {
            lastTries.put(picked, ++tries);
        }
        return picked;
    }

    private @Nullable Peer pickRoundRobin() {
        return weights.keySet().stream()
                .min(Comparator.comparingLong(peer -> lastTries.getOrDefault(peer, 0L)))
                .orElse(null);
    }

    private @Nullable Peer pickByWeight() {
        double sum = 0;
        for (double weight : weights.values()) {
            sum += selectionWeight(weight);
        }
        double point = random.nextDouble() * sum;
        Peer last = null;
        for (Map.Entry<Peer, Double> each : weights.entrySet()) {
            last = each.getKey();
            point -= selectionWeight(each.getValue());
            if (point < 0) {
                break;
            }
        }
        return last;
    }

    /** Returns all known managers, oldest first. */
    public synchronized List<Peer> all() {
        return List.copyOf(weights.keySet());
    }

    private static double selectionWeight(double weight) {
        return Math.max(0, weight) + BIAS;
    }
}
