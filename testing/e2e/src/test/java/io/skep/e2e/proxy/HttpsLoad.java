package io.skep.e2e.proxy;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Sends continuous requests to each address: over one lasting connection, and over a series of short ones. */
final class HttpsLoad implements AutoCloseable {
    private static final long PAUSE_NANOS = 20_000_000;
    private static final int REQUESTS_PER_SHORT_CONNECTION = 20;

    private final Queue<String> failures = new ConcurrentLinkedQueue<>();
    private final List<AtomicInteger> responses = new ArrayList<>();
    private volatile boolean closed;

    HttpsLoad(ProxyLab cluster, String name, String... addresses) {
        for (String address : addresses) {
            for (int requests : List.of(REQUESTS_PER_SHORT_CONNECTION, Integer.MAX_VALUE)) {
                AtomicInteger count = new AtomicInteger();
                responses.add(count);
                Thread.ofPlatform().daemon().start(() -> send(cluster, address, name, requests, count));
            }
        }
    }

    private void send(ProxyLab cluster, String address, String name, int requests, AtomicInteger count) {
        while (!closed) {
            try (ProxyConnection connection = new ProxyConnection(cluster, address, name)) {
                for (int i = 0; i < requests && !closed; i++) {
                    var _ = connection.get();
                    count.incrementAndGet();
                    LockSupport.parkNanos(PAUSE_NANOS);
                }
            } catch (IOException e) {
                failures.add(Instant.now() + " at " + address + ": " + e);
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        }
    }

    /** Waits until each client has more responses, and returns the failures since the last call. */
    List<String> takeFailures() {
        responses.forEach(count -> count.set(0));
        Await.until(
                "all clients get responses",
                LabSwarm.SOON,
                () -> responses.stream().allMatch(count -> count.get() > REQUESTS_PER_SHORT_CONNECTION),
                () -> responses + " " + failures.peek());
        return Stream.generate(failures::poll).takeWhile(Objects::nonNull).toList();
    }

    @Override
    public void close() {
        closed = true;
    }
}
