package io.skep.engine.gc;

import io.skep.linux.DiskSpace;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Frees disk space. Above {@value #HIGH_PERCENT} % use of a file system, it removes the least recently used items on it
 * until the use is {@value #LOW_PERCENT} %.
 *
 * <p>If that fails, the next pass waits from {@link #RETRY_MIN} up to {@link #RETRY_MAX}, because each one queries the
 * managers and the registries. Used by one thread.
 */
public final class DiskCollector {
    private static final int HIGH_PERCENT = 85;
    private static final int LOW_PERCENT = 80;

    private static final Logger LOG = LoggerFactory.getLogger(DiskCollector.class);
    private static final Duration PERIOD = Duration.ofSeconds(5);
    private static final Duration SAVE_PERIOD = Duration.ofHours(1);
    private static final Duration RETRY_MIN = Duration.ofSeconds(15);
    private static final Duration RETRY_MAX = Duration.ofMinutes(10);

    /** Protects an image between its pull and the creation of its container. */
    private static final Duration AGE_MIN = Duration.ofSeconds(10);

    /** The source of removable items. */
    public interface Garbage {
        /** Returns a path on each file system that items may be on. */
        List<Path> disks();

        List<Reclaimable> list();

        void saveUseTimes();
    }

    private final Garbage garbage;
    private final Function<Path, DiskSpace> space;
    private final InstantSource clock;
    private Duration retry = RETRY_MIN;

    public DiskCollector(Garbage garbage, Function<Path, DiskSpace> space, InstantSource clock) {
        this.garbage = garbage;
        this.space = space;
        this.clock = clock;
    }

    /** Checks the disks until the thread is interrupted. */
    public void run() {
        long savedNanos = System.nanoTime();
        try {
            while (true) {
                Duration delay;
                try {
                    delay = collect();
                } catch (RuntimeException e) {
                    if (Thread.interrupted()) {
                        return;
                    }
                    LOG.warn("disk gc: failed, retrying: {}", e.getMessage());
                    delay = backOff();
                }
                if (System.nanoTime() - savedNanos > SAVE_PERIOD.toNanos()) {
                    garbage.saveUseTimes();
                    savedNanos = System.nanoTime();
                }
                Thread.sleep(delay);
            }
        } catch (InterruptedException e) {
            LOG.debug("disk gc: stopped");
        }
    }

    /** Runs one pass, and returns the delay until the next. */
    Duration collect() throws InterruptedException {
        List<Path> full = garbage.disks().stream()
                .filter(disk -> space.apply(disk).isUsedAbove(HIGH_PERCENT))
                .toList();
        if (!full.isEmpty()) {
            Instant newest = clock.instant().minus(AGE_MIN);
            List<Reclaimable> oldestFirst = garbage.list().stream()
                    .filter(item ->
                            full.contains(item.disk()) && item.lastUsed().isBefore(newest))
                    .sorted(Comparator.comparing(Reclaimable::lastUsed))
                    .toList();
            for (Reclaimable item : oldestFirst) {
                if (space.apply(item.disk()).isUsedAbove(LOW_PERCENT)) {
                    remove(item);
                }
            }
        }
        if (full.stream().anyMatch(disk -> space.apply(disk).isUsedAbove(HIGH_PERCENT))) {
            return backOff();
        }
        retry = RETRY_MIN;
        return PERIOD;
    }

    private static void remove(Reclaimable item) throws InterruptedException {
        try {
            if (item.removal().run()) {
                LOG.info("disk gc: removed {}, last used {}", item.description(), item.lastUsed());
            }
        } catch (RuntimeException e) {
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
            LOG.warn("disk gc: failed to remove {}: {}", item.description(), e.getMessage());
        }
    }

    private Duration backOff() {
        Duration delay = retry;
        retry = delay.multipliedBy(2).compareTo(RETRY_MAX) < 0 ? delay.multipliedBy(2) : RETRY_MAX;
        return delay;
    }
}
