package io.skep.engine.copy;

import io.skep.linux.FileStatus;
import io.skep.linux.OpenFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/** Decides whether the ctime of a file that may be in use will reveal every later change. */
final class LiveStability implements TreeScanner.Stability {
    /** A ctime this recent may not change at the next write, because file systems round it to as much as a second. */
    static final Duration RECENT = Duration.ofSeconds(2);

    private final InstantSource clock;
    private final boolean tracksMappedWrites;

    /** @param clock the host's clock, from which the kernel sets file times */
    LiveStability(Collection<Path> roots, InstantSource clock) throws IOException {
        this.clock = clock;
        this.tracksMappedWrites = !isInMemory(roots);
    }

    private static boolean isInMemory(Collection<Path> roots) throws IOException {
        for (Path root : roots) {
            if (Files.getFileStore(root).type().equals("tmpfs")) {
                return true;
            }
        }
        return false;
    }

    /**
     * A write through a memory mapping updates the ctime only if the page is clean, so the file is written back before
     * it is read. That does nothing on tmpfs.
     */
    @Override
    public boolean isStable(FileStatus status, @Nullable OpenFile file) throws IOException {
        Instant changed = Instant.ofEpochSecond(0, status.changedNanos());
        if (!tracksMappedWrites || changed.isAfter(clock.instant().minus(RECENT))) {
            return false;
        }
        if (file != null) {
            file.writeBack(true);
        }
        return true;
    }
}
