package io.skep.network.overlay;

import io.skep.network.kernel.Echo;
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
 * Which of the hosts that this one sends connections to do not answer. What nodes tell each other needs seconds to find
 * that somebody is gone, as it must not be wrong; here each node judges for itself and for the moment: who misses three
 * questions in a row gets nothing new until the next answer.
 *
 * <p>Only who has answered before can fall silent, as some hosts never answer. Answers are looked at before anybody is
 * judged, so a node that was busy itself does not take others for silent.
 *
 * <p>Up to {@link #HOSTS_PER_ROUND} hosts are asked five times a second each, more of them less often.
 *
 * <p>Threads: any; it has one of its own while there is somebody to ask.
 */
final class SilentHosts implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SilentHosts.class);

    static final int ROUND_MILLIS = 200;
    static final int HOSTS_PER_ROUND = 32;
    static final int MISSED_MAX = 3;

    private static final class Asked {
        boolean answered;
        int missed;
    }

    private final Echo echo;
    private final Runnable changed;
    private final Map<InetAddress, Asked> hosts = new HashMap<>();
    private volatile Set<InetAddress> silent = Set.of();
    private boolean runs;

    /** @param changed called whenever other ones are silent */
    SilentHosts(Echo echo, Runnable changed) {
        this.echo = echo;
        this.changed = changed;
    }

    /** Takes note of whom to ask in each round. */
    synchronized void ask(Set<InetAddress> wanted) {
        hosts.keySet().retainAll(wanted);
        wanted.forEach(each -> hosts.computeIfAbsent(each, _ -> new Asked()));
    }

    /** Asks these hosts from now on, and no others. */
    synchronized void watch(Set<InetAddress> wanted) {
        ask(wanted);
        if (!runs && !hosts.isEmpty()) {
            runs = true;
            var _ = Thread.ofVirtual().name("silent-hosts").start(this::run);
        }
    }

    Set<InetAddress> silent() {
        return silent;
    }

    /** Whether a host that is asked has answered lately. */
    synchronized boolean answers(InetAddress host) {
        Asked asked = hosts.get(host);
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
            LOG.warn("This node does not notice by itself when others are gone: {}", e.getMessage());
        }
    }

    /** Returns how long to wait for the next round, or nothing when there is nobody to ask. */
    private synchronized int pause() {
        runs = !hosts.isEmpty();
        return ROUND_MILLIS * ((hosts.size() + HOSTS_PER_ROUND - 1) / HOSTS_PER_ROUND);
    }

    /** Hears the answers to the last questions, judges, and asks again. Returns whether other ones are silent now. */
    synchronized boolean round() throws IOException {
        for (InetAddress each : echo.answers()) {
            Asked host = hosts.get(each);
            if (host != null) {
                host.answered = true;
                host.missed = 0;
            }
        }
        Set<InetAddress> now = new HashSet<>();
        for (Map.Entry<InetAddress, Asked> each : hosts.entrySet()) {
            Asked host = each.getValue();
            if (host.answered && host.missed >= MISSED_MAX) {
                now.add(each.getKey());
            }
            host.missed++;
            echo.ask(each.getKey());
        }
        boolean differs = !now.equals(silent);
        silent = Set.copyOf(now);
        return differs;
    }

    @Override
    public synchronized void close() throws IOException {
        hosts.clear();
        echo.close();
    }
}
