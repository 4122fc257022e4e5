package io.skep.operations.usage;

import io.skep.certs.PrivateFiles;
import io.skep.wire.UsageBlock;
import io.skep.wire.UsageMetric;
import io.skep.wire.UsageSubject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This node's usage history: by the minute for the last days, and by the half hour for 30 days.
 *
 * <p>Samples stay in memory for ten minutes, and are then appended to the day's file in one write, which spares SD
 * cards. Files expire by their count and never by their age, so a clock jump costs at most one of the spare files.
 * Thread-safe.
 */
public final class UsageHistory implements AutoCloseable {
    public static final int DAYS = 30;
    public static final int STEP_SECONDS = 60;
    public static final int COMPACT_STEP_SECONDS = 1800;

    private static final Logger LOG = LoggerFactory.getLogger(UsageHistory.class);
    private static final int BLOCK_SECONDS = 600;
    private static final int FILES_MAX = DAYS + 5;
    private static final int DETAILED_FILES = 3;

    private final Path directory;
    private final InstantSource clock;
    public final AvailabilityHistory availability;
    private @Nullable UsageGrid pending;
    private @Nullable UsageFile current;
    private long currentBytes;

    public UsageHistory(Path dataRoot, InstantSource clock) {
        this.directory = directory(dataRoot);
        this.availability = new AvailabilityHistory(dataRoot);
        this.clock = clock;
    }

    static Path directory(Path dataRoot) {
        return dataRoot.resolve("usage");
    }

    public AvailabilityHistory availability() {
        return availability;
    }

    /** Records a sample at the current time. */
    public synchronized void add(
            UsageSubject subject, String metric, UsageMetric.Aggregation aggregation, double value) {
        long now = clock.instant().getEpochSecond();
        UsageGrid grid = pending;
        if (grid == null || !grid.covers(now)) {
            flush();
            grid = new UsageGrid(now - Math.floorMod(now, BLOCK_SECONDS), STEP_SECONDS, BLOCK_SECONDS / STEP_SECONDS);
            pending = grid;
        }
        grid.add(subject, metric, aggregation, now, (float) value);
    }

    /** Adds the recorded samples to a grid. Reading the files does not block the sampler. */
    public void readInto(UsageGrid grid, Predicate<UsageSubject> wanted) throws IOException {
        Map<UsageFile, Long> sizes = new LinkedHashMap<>();
        synchronized (this) {
            if (pending != null) {
                grid.addAll(pending.toBlock(), wanted);
            }
            for (UsageFile file : UsageFile.list(directory).reversed()) {
                if (grid.overlaps(file.startEpochSecond(), UsageFile.DAY_SECONDS)) {
                    sizes.put(file, Files.size(file.path()));
                }
            }
        }
        for (Map.Entry<UsageFile, Long> file : sizes.entrySet()) {
            var _ = file.getKey().read(file.getValue(), block -> grid.addAll(block, wanted));
        }
    }

    private void flush() {
        if (pending == null) {
            return;
        }
        UsageBlock block = pending.toBlock();
        pending = null;
        try {
            long day = Math.floorDiv(block.getStartEpochSecond(), UsageFile.DAY_SECONDS);
            UsageFile file = current;
            if (file == null || file.epochDay() != day) {
                file = fileOf(day);
                // A power cut or a full disk may have left half a block.
                currentBytes = file.read(Long.MAX_VALUE, _ -> {});
            }
            currentBytes = file.write(currentBytes, block);
            current = file;
        } catch (IOException e) {
            current = null;
            LOG.warn("usage: failed to store the last ten minutes in {}: {}", directory, e.getMessage());
        }
    }

    private UsageFile fileOf(long day) throws IOException {
        PrivateFiles.createDirectory(directory);
        List<UsageFile> files = UsageFile.list(directory);
        for (UsageFile file : files) {
            if (file.epochDay() == day) {
                return file;
            }
        }
        for (int i = 0; i <= files.size() - FILES_MAX; i++) {
            Files.delete(files.get(i).path());
        }
        if (files.size() >= DETAILED_FILES) {
            files.get(files.size() - DETAILED_FILES).compact(COMPACT_STEP_SECONDS);
        }
        return new UsageFile(directory, files.isEmpty() ? 1 : files.getLast().number() + 1, day);
    }

    @Override
    public synchronized void close() {
        availability.save();
        flush();
    }
}
