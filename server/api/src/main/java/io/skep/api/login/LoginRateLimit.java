package io.skep.api.login;

import java.net.InetAddress;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.function.LongSupplier;

/**
 * Allows each client {@value #REQUESTS_MAX} login requests per minute on this manager; an attempt takes two. A client
 * is an IPv4 address or an IPv6 /64. Beyond {@value #CLIENTS_MAX} clients, the least recent is dropped. Thread-safe.
 */
final class LoginRateLimit {
    static final int REQUESTS_MAX = 20;
    private static final int CLIENTS_MAX = 4096;
    private static final int PREFIX_BYTES = 8;
    private static final Duration WINDOW = Duration.ofMinutes(1);

    private record Window(long startNanos, int requests) {}

    private final LongSupplier nanoTime;
    private final SequencedMap<String, Window> windows = new LinkedHashMap<>();

    LoginRateLimit(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    /** Counts a request, and returns whether it is allowed. */
    synchronized boolean tryAcquire(InetAddress client) {
        String key = HexFormat.of().formatHex(Arrays.copyOf(client.getAddress(), PREFIX_BYTES));
        long now = nanoTime.getAsLong();
        Window window = windows.get(key);
        if (window == null || now - window.startNanos() >= WINDOW.toNanos()) {
            window = new Window(now, 0);
        }
        windows.putLast(key, new Window(window.startNanos(), window.requests() + 1));
        if (windows.size() > CLIENTS_MAX) {
            windows.pollFirstEntry();
        }
        return window.requests() < REQUESTS_MAX;
    }
}
