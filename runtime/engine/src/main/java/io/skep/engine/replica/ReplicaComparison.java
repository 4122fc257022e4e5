package io.skep.engine.replica;

import io.skep.linux.KernelFile;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * Lets DRBD compare the primary's data with the standby's, once a week and one slice at a time. DRBD marks the blocks
 * that differ, and copies them at its next sync. Not thread-safe.
 */
public final class ReplicaComparison {
    private static final Duration PERIOD = Duration.ofDays(7);

    /** After a boot or a failover, the app needs the disks. */
    private static final Duration START_DELAY = Duration.ofMinutes(10);

    private static final long BYTES_PER_SECOND = 4 << 20;
    private static final long SLICE_BYTES_MAX = 128 << 20;

    /** To read a shorter hole takes less time than another slice. */
    private static final long HOLE_BYTES_MAX = 8 << 20;

    private final DrbdResource resource;
    private final LoopFile data;
    private final DifferingFiles files;

    /** Has the time of the last complete comparison, and the offset of the current one. */
    private final Path progressFile;

    private long completedSeconds;
    private long offset;
    private @Nullable DataRange slice;
    private @Nullable Instant pausedUntil;
    private boolean urgent;

    ReplicaComparison(DrbdResource resource, LoopFile data, DifferingFiles files) {
        this.resource = resource;
        this.data = data;
        this.files = files;
        this.progressFile = data.file().resolveSibling("comparison");
        KernelFile progress = KernelFile.read(progressFile.toString());
        this.completedSeconds = progress.number("completed");
        this.offset = progress.number("offset");
    }

    public @Nullable Instant completedAt() {
        return completedSeconds == 0 ? null : Instant.ofEpochSecond(completedSeconds);
    }

    public DifferingFiles files() {
        return files;
    }

    /** Forgets earlier results, and begins again; at once and without pauses if it is urgent. */
    public void restart(boolean isUrgent) {
        urgent |= isUrgent;
        completedSeconds = 0;
        offset = 0;
        slice = null;
        files.forget();
        save();
    }

    /** Continues while the replicas are in sync, and returns whether the comparison is complete. */
    public boolean step(Instant now) throws IOException {
        DrbdStatus status = resource.status();
        if (status == null || !status.isInSync()) {
            slice = null;
            return false;
        } else if (status.isComparing()) {
            return false;
        } else if (pausedUntil == null) {
            resource.enableComparisons();
            pausedUntil = now.plus(START_DELAY);
        }
        if (slice != null) {
            offset = slice.end();
            pausedUntil = now.plusSeconds(slice.bytes() / BYTES_PER_SECOND);
            slice = null;
            save();
        }
        // The clock may have been set back.
        if (completedSeconds != 0 && Math.abs(now.getEpochSecond() - completedSeconds) < PERIOD.toSeconds()) {
            return files.find(status.differingBytes());
        } else if (urgent || !now.isBefore(pausedUntil) || now.plus(START_DELAY).isBefore(pausedUntil)) {
            startSlice(now);
        }
        return false;
    }

    private void startSlice(Instant now) throws IOException {
        try (OpenFile file = data.open(false)) {
            DataRange next = DataRange.next(file, offset, HOLE_BYTES_MAX, SLICE_BYTES_MAX);
            if (next != null && next.start() < resource.deviceBytes()) {
                resource.compare(next);
                slice = next;
                return;
            }
        }
        completedSeconds = now.getEpochSecond();
        offset = 0;
        urgent = false;
        save();
    }

    private void save() {
        try {
            Files.writeString(progressFile, "completed " + completedSeconds + "\noffset " + offset + "\n");
        } catch (IOException _) {
            // The disk is full. The next daemon compares from the start.
        }
    }
}
