package io.skep.e2e.storage;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabSwarm;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Writes numbered rows to the application in {@code apps/ledger} at all its entrances, and knows which it acknowledged.
 */
final class LedgerClient implements AutoCloseable {
    private final List<LedgerEntrance> entrances;
    private final Duration writeInterval;
    private final ScheduledExecutorService writers;
    private final AtomicLong lastRow = new AtomicLong();
    private final NavigableSet<Long> acknowledged = new ConcurrentSkipListSet<>();
    private Optional<Set<Long>> restored = Optional.empty();

    /** When each entrance was sent the last row that it acknowledged. */
    private final Map<LedgerEntrance, Long> answeredNanos = new ConcurrentHashMap<>();

    private volatile long anyAnsweredNanos = System.nanoTime();

    LedgerClient(List<LedgerEntrance> entrances, Duration writeInterval) {
        this.entrances = entrances;
        this.writeInterval = writeInterval;
        this.writers = Executors.newScheduledThreadPool(entrances.size());
    }

    /** Creates the table, and starts to write. */
    void start() {
        Await.until(
                "the table is created", LabSwarm.SOON, () -> createTable(entrances.getFirst()), () -> "no response");
        anyAnsweredNanos = System.nanoTime();
        for (LedgerEntrance entrance : entrances) {
            answeredNanos.put(entrance, anyAnsweredNanos);
            var _ = writers.scheduleWithFixedDelay(
                    () -> write(entrance), 0, writeInterval.toMillis(), TimeUnit.MILLISECONDS);
        }
    }

    /** Without this call, a database that starts empty acknowledges nothing. */
    boolean createTable(LedgerEntrance entrance) {
        return entrance.send("PUT", "").isPresent();
    }

    private void write(LedgerEntrance entrance) {
        long row = lastRow.incrementAndGet();
        long sentNanos = System.nanoTime();
        if (entrance.send("PUT", String.valueOf(row)).isPresent()) {
            acknowledged.add(row);
            answeredNanos.put(entrance, sentNanos);
            anyAnsweredNanos = System.nanoTime();
        }
    }

    List<LedgerEntrance> entrances() {
        return entrances;
    }

    /** Returns the time since any entrance acknowledged a row. */
    Duration silence() {
        return Duration.ofNanos(System.nanoTime() - anyAnsweredNanos);
    }

    /** Returns the age of the last row that an entrance acknowledged. */
    Duration silence(LedgerEntrance entrance) {
        return Duration.ofNanos(System.nanoTime() - Objects.requireNonNull(answeredNanos.get(entrance)));
    }

    Set<Long> acknowledged() {
        return Set.copyOf(acknowledged);
    }

    /** Lets the next call of {@link #missing} accept the loss of other rows, such as those that a backup lacks. */
    void giveUpAllBut(Set<Long> kept) {
        restored = Optional.of(kept);
    }

    /** Returns the acknowledged rows that the database lacks, or empty if no entrance answers. */
    Optional<NavigableSet<Long>> missing() {
        return entrances.stream()
                .flatMap(entrance -> missing(entrance).stream())
                .findFirst();
    }

    /** Returns the acknowledged rows that an entrance does not serve, or empty if it does not answer. */
    Optional<NavigableSet<Long>> missing(LedgerEntrance entrance) {
        restored.ifPresent(acknowledged::retainAll);
        restored = Optional.empty();
        NavigableSet<Long> missing = new TreeSet<>(acknowledged);
        return entrance.send("GET", "").map(rows -> {
            rows.lines().map(Long::valueOf).forEach(missing::remove);
            return missing;
        });
    }

    @Override
    public void close() {
        writers.close();
    }
}
