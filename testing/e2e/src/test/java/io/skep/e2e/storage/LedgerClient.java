package io.skep.e2e.storage;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Writes numbered rows to the application in {@code apps/ledger} through all hosts, and knows which it acknowledged.
 */
final class LedgerClient implements AutoCloseable {
    private static final int PORT = 8083;
    private static final int TIMEOUT_MILLIS = 4000;
    private static final int WRITE_INTERVAL_MILLIS = 500;

    private final List<LabHost> hosts;
    private final ScheduledExecutorService writers;
    private final AtomicLong lastRow = new AtomicLong();
    private final NavigableSet<Long> acknowledged = new ConcurrentSkipListSet<>();
    private Optional<Set<Long>> restored = Optional.empty();
    private volatile long answeredNanos = System.nanoTime();

    LedgerClient(List<LabHost> hosts) {
        this.hosts = hosts;
        this.writers = Executors.newScheduledThreadPool(hosts.size());
    }

    /** Creates the table. Only this call does, so a database that starts empty stops answering. */
    void start() {
        Await.until(
                "the table is created",
                LabSwarm.SOON,
                () -> send(hosts.getFirst(), "PUT", "").isPresent(),
                () -> "no response");
        answeredNanos = System.nanoTime();
        for (LabHost host : hosts) {
            var _ = writers.scheduleWithFixedDelay(() -> write(host), 0, WRITE_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private void write(LabHost host) {
        long row = lastRow.incrementAndGet();
        if (send(host, "PUT", String.valueOf(row)).isPresent()) {
            acknowledged.add(row);
            answeredNanos = System.nanoTime();
        }
    }

    /** Returns the time since any host acknowledged a row. */
    Duration silence() {
        return Duration.ofNanos(System.nanoTime() - answeredNanos);
    }

    Set<Long> acknowledged() {
        return Set.copyOf(acknowledged);
    }

    /** Lets the next call of {@link #missing} accept the loss of the rows that a restored backup lacks. */
    void giveUpAllBut(Set<Long> backedUp) {
        restored = Optional.of(backedUp);
    }

    /** Returns the acknowledged rows that the database lacks, or empty if no host answers. */
    Optional<NavigableSet<Long>> missing() {
        restored.ifPresent(acknowledged::retainAll);
        restored = Optional.empty();
        NavigableSet<Long> missing = new TreeSet<>(acknowledged);
        return hosts.stream()
                .flatMap(host -> send(host, "GET", "").stream())
                .findFirst()
                .map(rows -> {
                    rows.lines().map(Long::valueOf).forEach(missing::remove);
                    return missing;
                });
    }

    private static Optional<String> send(LabHost host, String method, String path) {
        try {
            HttpURLConnection connection =
                    (HttpURLConnection) URI.create("http://" + host.address() + ":" + PORT + "/" + path)
                            .toURL()
                            .openConnection(Proxy.NO_PROXY);
            try {
                connection.setConnectTimeout(TIMEOUT_MILLIS);
                connection.setReadTimeout(TIMEOUT_MILLIS);
                connection.setRequestMethod(method);
                return Optional.of(new String(connection.getInputStream().readAllBytes(), StandardCharsets.UTF_8));
            } finally {
                connection.disconnect();
            }
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    @Override
    public void close() {
        writers.close();
    }
}
