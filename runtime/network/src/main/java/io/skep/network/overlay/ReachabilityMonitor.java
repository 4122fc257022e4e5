package io.skep.network.overlay;

import io.skep.network.kernel.Pinger;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Pings the hosts that this node load-balances to, and reports the unreachable ones. Gossip needs seconds to declare a
 * node dead, because it must avoid false positives. This verdict is local and temporary: a host that misses three pings
 * in a row gets no new connections until its next reply.
 *
 * <p>Only a host that has replied before can become unreachable, because some hosts never reply to pings. Replies are
 * read before misses are counted, so a stall on this node does not mark others unreachable.
 *
 * <p>Up to {@link #HOSTS_PER_ROUND} hosts are each pinged five times a second; more hosts are pinged less often.
 *
 * <p>Thread-safe. It runs its own thread while there are hosts to ping.
 */
final class ReachabilityMonitor implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReachabilityMonitor.class);

    static final int ROUND_MILLIS = 200;
    static final int HOSTS_PER_ROUND = 32;
    static final int MISSED_MAX = 3;

    private static final class PingState {
        boolean answered;
        int missed;
    }

    private final Pinger pinger;
    private final Runnable changed;
    private final Map<InetAddress, PingState> hosts = new HashMap<>();
    private volatile Set<InetAddress> unreachable = Set.of();
    private boolean runs;

    /** @param changed called when the set of unreachable hosts changes */
    ReachabilityMonitor(Pinger echo, Runnable changed) {
        this.pinger = echo;
        this.changed = changed;
    }

    /** Sets the hosts to ping in each round. */
    synchronized void setTargets(Set<InetAddress> wanted) {
        hosts.keySet().retainAll(wanted);
        wanted.forEach(each -> hosts.computeIfAbsent(each, _ -> new PingState()));
    }

    /** Starts pinging exactly these hosts. */
    synchronized void watch(Set<InetAddress> wanted) {
        setTargets(wanted);
        if (!runs && !hosts.isEmpty()) {
            runs = true;
            // Each sleep of a virtual thread would wake two others, which costs as much as the pings.
            var _ = Thread.ofPlatform().daemon().name("silent-hosts").start(this::run);
        }
    }

    Set<InetAddress> unreachable() {
        return unreachable;
    }

    /** Whether a monitored host has replied recently. */
    synchronized boolean isResponding(InetAddress host) {
        PingState asked = hosts.get(host);
        return asked != null && asked.answered && asked.missed <= MISSED_MAX;
    }

    private void run() {
        try {
            for (int pause = ROUND_MILLIS; pause > 0; pause = pause()) {
                if (round()) {
                    changed.run();
                }
                Thread.sleep(pause);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (IOException | UncheckedIOException e) {
            LOG.warn("overlay: stopped monitoring the reachability of other hosts: {}", e.getMessage());
        }
    }

    /** Returns the milliseconds until the next round, or 0 if there are no hosts. */
    private synchronized int pause() {
        runs = !hosts.isEmpty();
        return ROUND_MILLIS * ((hosts.size() + HOSTS_PER_ROUND - 1) / HOSTS_PER_ROUND);
    }

    /** Reads the replies, counts misses and pings again. Returns whether the unreachable set has changed. */
    synchronized boolean round() throws IOException {
        for (InetAddress each : pinger.replies()) {
            PingState host = hosts.get(each);
            if (host != null) {
                host.answered = true;
                host.missed = 0;
            }
        }
        Set<InetAddress> now = new HashSet<>();
        for (Map.Entry<InetAddress, PingState> each : hosts.entrySet()) {
            PingState host = each.getValue();
            if (host.answered && host.missed >= MISSED_MAX) {
                now.add(each.getKey());
            }
            host.missed++;
            pinger.ping(each.getKey());
        }
        boolean differs = !now.equals(unreachable);
        unreachable = Set.copyOf(now);
        return differs;
    }

    @Override
    public synchronized void close() throws IOException {
        hosts.clear();
        pinger.close();
    }
}
