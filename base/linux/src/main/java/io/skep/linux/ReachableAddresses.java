package io.skep.linux;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionService;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * Finds an address of a host name that accepts TCP connections; the JDK's clients try only the first one.
 *
 * <p>Attempts are staggered as in Happy Eyeballs (RFC 8305), so an address that drops packets costs little time. The
 * result is cached for a few seconds. A name with one address is not probed. Thread-safe.
 */
public final class ReachableAddresses {
    private static final Duration STAGGER = Duration.ofMillis(300);
    private static final Duration CACHED = Duration.ofSeconds(10);
    private static final int CACHE_MAX = 64;
    private static final int ADDRESSES_MAX = 16;

    private final Resolver resolver;
    private final Map<String, CachedAddress> cache = Collections.synchronizedMap(new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, CachedAddress> eldest) {
            return size() > CACHE_MAX;
        }
    });

    private record CachedAddress(InetAddress address, long sinceNanos) {}

    /** Looks up all addresses of a host name. */
    @FunctionalInterface
    public interface Resolver {
        InetAddress[] resolve(String host) throws UnknownHostException;
    }

    public ReachableAddresses(Resolver resolver) {
        this.resolver = resolver;
    }

    /**
     * Returns the address to connect to.
     *
     * @throws IOException when the name is unknown, or none of its several addresses accepts a connection
     */
    public InetAddress choose(String host, int port, Duration timeout) throws IOException {
        InetAddress[] all = resolver.resolve(host);
        if (all.length == 1) {
            return all[0];
        }
        String key = host + " " + port;
        CachedAddress known = cache.get(key);
        if (known != null && System.nanoTime() - known.sinceNanos() < CACHED.toNanos()) {
            return known.address();
        }
        InetAddress address = race(alternating(all), port, timeout);
        cache.put(key, new CachedAddress(address, System.nanoTime()));
        return address;
    }

    /** Alternates IPv4 and IPv6, as a whole family may be unreachable. */
    private static List<InetAddress> alternating(InetAddress[] all) {
        Deque<InetAddress> preferred = new ArrayDeque<>();
        Deque<InetAddress> other = new ArrayDeque<>();
        for (InetAddress each : all) {
            (each.getClass() == all[0].getClass() ? preferred : other).add(each);
        }
        List<InetAddress> ordered = new ArrayList<>();
        while (ordered.size() < Math.min(all.length, ADDRESSES_MAX)) {
            Optional.ofNullable(preferred.poll()).ifPresent(ordered::add);
            Optional.ofNullable(other.poll()).ifPresent(ordered::add);
        }
        return ordered;
    }

    private static InetAddress race(List<InetAddress> addresses, int port, Duration timeout) throws IOException {
        List<String> failures = new ArrayList<>();
        try (ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
            CompletionService<InetAddress> attempts = new ExecutorCompletionService<>(executor);
            try {
                int started = 0;
                while (failures.size() < addresses.size()) {
                    if (started < addresses.size()) {
                        InetAddress next = addresses.get(started++);
                        var _ = attempts.submit(() -> probe(next, port, timeout));
                    }
                    Future<InetAddress> done = started < addresses.size()
                            ? attempts.poll(STAGGER.toMillis(), TimeUnit.MILLISECONDS)
                            : attempts.take();
                    if (done != null && done.state() == Future.State.SUCCESS) {
                        return done.resultNow();
                    } else if (done != null) {
                        failures.add(String.valueOf(done.exceptionNow().getMessage()));
                    }
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("interrupted while connecting");
            } finally {
                // Interrupting a virtual thread closes its socket.
                executor.shutdownNow();
            }
        }
        throw new ConnectException(String.join("; ", failures.stream().sorted().toList()));
    }

    private static InetAddress probe(InetAddress address, int port, Duration timeout) throws IOException {
        try (Socket socket = new Socket(Proxy.NO_PROXY)) {
            socket.connect(new InetSocketAddress(address, port), Math.toIntExact(timeout.toMillis()));
            return address;
        } catch (IOException e) {
            throw new IOException(address.getHostAddress() + ": " + e.getMessage(), e);
        }
    }
}
