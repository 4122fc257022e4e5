package io.skep.node;

import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.linux.AtomicFiles;
import io.skep.linux.LinuxClock;
import io.skep.linux.LinuxException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The time that certificates are checked against and issued with: the system clock, unless that is behind what this
 * node has seen before, as on a host without a clock battery. Then time continues from the last stored value.
 *
 * <p>Two times are stored. The <em>latest</em> follows the system clock wherever it jumps forward. The <em>floor</em>
 * grows only by the time that the daemon runs, and by what a synchronised clock confirms. The system clock is believed
 * whenever it is not before the floor, so a boot with a clock far ahead is forgotten when the right time returns.
 *
 * <p>Thread-safe.
 */
public final class TrustedClock implements InstantSource, AutoCloseable {
    /** Smaller differences between clocks do no harm: certificates start an hour before they are issued. */
    static final Duration TOLERANCE = Duration.ofMinutes(1);

    private static final Logger LOG = LoggerFactory.getLogger(TrustedClock.class);

    /** No Skep ran before this. A cluster created in 1970 would have a root certificate that expires in 1990. */
    private static final Instant EARLIEST = Instant.parse("2025-09-01T00:00:00Z");

    private static final Duration SAVE_PERIOD = Duration.ofMinutes(10);
    private static final String SUBJECT = "stored time";

    private final Path file;
    private final NodeConditions conditions;
    private final InstantSource system;
    private final LongSupplier ticker;
    private final Supplier<Optional<Instant>> synchronisedTime;
    private final Object saving = new Object();
    private Instant floor;
    private Instant latest;
    private long nanos;
    private boolean behind;
    private Instant saved = Instant.EPOCH;

    /** @param file keeps the time across restarts */
    public TrustedClock(Path file, NodeConditions conditions) {
        this(file, conditions, InstantSource.system(), System::nanoTime, TrustedClock::kernelTime);
    }

    TrustedClock(
            Path file,
            NodeConditions conditions,
            InstantSource system,
            LongSupplier ticker,
            Supplier<Optional<Instant>> synchronisedTime) {
        this.file = file;
        this.conditions = conditions;
        this.system = system;
        this.ticker = ticker;
        this.synchronisedTime = synchronisedTime;
        List<Instant> stored = read(file);
        floor = stored.isEmpty() ? later(system.instant(), EARLIEST) : stored.getFirst();
        latest = stored.isEmpty() ? floor : stored.getLast();
        nanos = ticker.getAsLong();
        confirm();
    }

    private static List<Instant> read(Path file) {
        try {
            return Files.readAllLines(file).stream().map(Instant::parse).toList();
        } catch (NoSuchFileException e) {
            return List.of();
        } catch (IOException | DateTimeException e) {
            LOG.warn("clock: ignoring {}: {}", file, e.getMessage());
            return List.of();
        }
    }

    private static Optional<Instant> kernelTime() {
        try {
            return LinuxClock.synchronizedTime();
        } catch (LinuxException e) {
            // The system call may be denied, for example by a seccomp filter.
            return Optional.empty();
        }
    }

    @Override
    public synchronized Instant instant() {
        long now = ticker.getAsLong();
        long elapsed = now - nanos;
        nanos = now;
        Instant time = system.instant();
        // The floor does not advance while the clock is behind, so that a slightly late clock catches up.
        Instant grown = behind ? floor : floor.plusNanos(elapsed);
        behind = time.isBefore(grown.minus(TOLERANCE));
        floor = behind || grown.isBefore(time) ? grown : time;
        latest = behind ? latest.plusNanos(elapsed) : time;
        return latest;
    }

    /**
     * Advances the clock to a time that is known to have passed, such as the start of the root certificate's validity.
     */
    void notBefore(Instant time) {
        synchronized (this) {
            instant();
            floor = later(floor, time);
            latest = later(latest, time);
        }
        check();
    }

    /** Forgets the stored time, so that a new membership in a cluster does not inherit a time that was ahead. */
    void reset() {
        synchronized (this) {
            floor = later(system.instant(), EARLIEST);
            latest = floor;
            nanos = ticker.getAsLong();
        }
        check();
    }

    private synchronized void confirm() {
        Instant time = system.instant();
        if (synchronisedTime
                .get()
                .filter(kernel -> isNear(kernel, time, TOLERANCE))
                .isPresent()) {
            floor = time;
            nanos = ticker.getAsLong();
        }
    }

    /** Raises or clears the condition, and stores the time if it has moved enough. To be called every few seconds. */
    public void check() {
        synchronized (saving) {
            Instant now;
            Optional<Instant> missed;
            synchronized (this) {
                confirm();
                now = instant();
                missed = behind ? Optional.of(floor) : Optional.empty();
            }
            missed.ifPresentOrElse(
                    time -> conditions.raise(condition(time)),
                    () -> conditions.clear(NodeCondition.Type.CLOCK_SKEW, SUBJECT));
            if (!isNear(saved, now, SAVE_PERIOD)) {
                save();
            }
        }
    }

    private static NodeCondition condition(Instant floor) {
        return new NodeCondition(
                NodeCondition.Type.CLOCK_SKEW,
                SUBJECT,
                "the system clock is behind: it is earlier than " + floor.truncatedTo(ChronoUnit.SECONDS)
                        + ", a time that this node has already seen; the swarm continues from the last stored time",
                "set the clock, or enable NTP:\ntimedatectl set-ntp true");
    }

    private void save() {
        String text;
        synchronized (this) {
            saved = instant();
            text = floor + "\n" + latest + "\n";
        }
        try {
            AtomicFiles.write(file, text.getBytes(StandardCharsets.US_ASCII));
        } catch (IOException e) {
            LOG.warn("clock: failed to store the time in {}: {}", file, e.getMessage());
        }
    }

    private static boolean isNear(Instant one, Instant other, Duration within) {
        return Duration.between(one, other).abs().compareTo(within) < 0;
    }

    private static Instant later(Instant one, Instant other) {
        return one.isAfter(other) ? one : other;
    }

    @Override
    public void close() {
        synchronized (saving) {
            save();
        }
    }
}
