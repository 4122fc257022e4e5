package io.skep.engine.replica;

import io.skep.engine.replica.FileSystemJobs.Job;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Returns the space of deleted files to both hosts. The mount option {@code discard} would slow commits, and a plain
 * {@code fstrim} would mark all free space for the next sync, so this trims only where the file has data.
 */
final class ReplicaTrimmer {
    /** Deleted blocks can be trimmed only once the journal has committed them. */
    private static final String FLUSH = "sync -f \"$1\"; ";

    private static final String TRIM =
            "mount=$1; shift; while [ $# -gt 0 ]; do fstrim -o $1 -l $2 \"$mount\" || exit; shift 2; done";

    /** An unmount waits for one batch. */
    private static final int BATCH_RANGES = 16;

    private static final long RANGE_BYTES_MAX = 512 << 20;
    private static final long HOLE_BYTES_MAX = 4 << 20;
    private static final Duration PAUSE = Duration.ofSeconds(5);

    private final LoopFile data;
    private final Path mountPoint;
    private final FileSystemJobs jobs;

    /** The surplus that trimming does not remove, such as inode tables. */
    private long baselineBytes;

    private long surplusAtStart;
    private long dueNanos = System.nanoTime();

    /** Negative between passes. */
    private long offset = -1;

    ReplicaTrimmer(LoopFile data, Path mountPoint, FileSystemJobs jobs) {
        this.data = data;
        this.mountPoint = mountPoint;
        this.jobs = jobs;
    }

    /**
     * Begins or continues a pass.
     *
     * @param surplusBytes how much more the file takes than its file system uses
     * @param worthBytes how much a pass should free
     */
    void step(long surplusBytes, long worthBytes) throws IOException {
        if (jobs.isOpen(Job.TRIM)) {
            // On a host that cannot punch holes, the surplus stays, and becomes the baseline.
            var _ = jobs.poll(Job.TRIM, Duration.ZERO, TRIM);
            return;
        } else if (offset < 0) {
            baselineBytes = Math.min(baselineBytes, surplusBytes);
            if (surplusBytes - baselineBytes < worthBytes || System.nanoTime() - dueNanos < 0) {
                return;
            }
            offset = 0;
            surplusAtStart = surplusBytes;
        }
        if (jobs.awaitIdle(Duration.ZERO) && !startBatch()) {
            offset = -1;
            dueNanos = System.nanoTime() + PAUSE.toNanos();
            // Otherwise more may have been deleted during the pass.
            if (Math.abs(surplusBytes - surplusAtStart) < worthBytes / 8) {
                baselineBytes = surplusBytes;
            }
        }
    }

    /** Returns false at the end of the file. */
    private boolean startBatch() throws IOException {
        String script = offset == 0 ? FLUSH + TRIM : TRIM;
        List<String> arguments = new ArrayList<>(List.of(mountPoint.toString()));
        try (OpenFile file = data.open(false)) {
            for (int i = 0; i < BATCH_RANGES; i++) {
                DataRange range = DataRange.next(file, offset, HOLE_BYTES_MAX, RANGE_BYTES_MAX);
                if (range == null) {
                    break;
                }
                arguments.addAll(List.of(Long.toString(range.start()), Long.toString(range.bytes())));
                offset = range.end();
            }
        }
        if (arguments.size() > 1) {
            var _ = jobs.poll(Job.TRIM, Duration.ZERO, script, arguments.toArray(String[]::new));
        }
        return arguments.size() > 1;
    }
}
