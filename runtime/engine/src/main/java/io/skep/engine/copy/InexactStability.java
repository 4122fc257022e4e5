package io.skep.engine.copy;

import io.skep.engine.record.TreeEntry;
import io.skep.linux.FileStatus;
import io.skep.linux.OpenFile;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Like {@link LiveStability}, for file systems whose ctimes may be coarse, late, missing or from another clock. */
final class InexactStability implements TreeScanner.Stability {
    /** Covers the two seconds of FAT, and a file server's clock that is slightly behind. */
    private static final Duration RECENT = Duration.ofSeconds(30);

    /** A later time was set by a program or a wrong clock, and the next write replaces it. */
    private static final Duration FUTURE = Duration.ofHours(1);

    /** Without a ctime, only reading reveals a write after which the mtime was restored. */
    static final Duration REREAD_PERIOD = Duration.ofDays(7);

    private static final Set<String> WITH_CTIMES = Set.of("zfs", "bcachefs", "ext2", "overlay");

    private final InstantSource clock;
    private final Instant synced;
    private final boolean inventsInodes;
    private final Instant rereadFrom;
    private final Duration rereadSpan;

    /**
     * Creates the rule for one scan. Each file has a turn in {@link #REREAD_PERIOD}, and is read if that is in the
     * span.
     *
     * @param synced when a completed sync of the file system began; after that, a write through a memory mapping
     *     changes the ctime
     */
    InexactStability(
            String fileSystemType, InstantSource clock, Instant synced, Instant rereadFrom, Duration rereadSpan) {
        this.inventsInodes = Set.of("vfat", "exfat").contains(fileSystemType);
        this.clock = clock;
        this.synced = synced;
        this.rereadFrom = rereadFrom;
        this.rereadSpan = WITH_CTIMES.contains(fileSystemType) ? Duration.ZERO : rereadSpan;
    }

    @Override
    public boolean isStable(FileStatus status, @Nullable OpenFile file) {
        return !isRecent(Instant.ofEpochSecond(0, status.changedNanos())) && !isRecent(status.modified());
    }

    private boolean isRecent(Instant time) {
        return time.isAfter(synced.minus(RECENT))
                && time.isBefore(clock.instant().plus(FUTURE));
    }

    @Override
    public boolean isUnchanged(TreeEntry old, FileStatus status) {
        // FAT assigns a new inode number whenever a file enters the cache. Small files often share a size and a time.
        boolean sameFile =
                old.getInode() == status.inode() || (inventsInodes && status.sizeBytes() > TreeScanner.BLOCK_BYTES);
        return sameFile && old.getChangedNanos() == status.changedNanos() && !isDue(status);
    }

    boolean isDue(FileStatus status) {
        long turn = ((status.modified().getEpochSecond() * 31 + status.sizeBytes()) * 0x9e3779b97f4a7c15L) >>> 16;
        return Math.floorMod(turn - rereadFrom.getEpochSecond(), REREAD_PERIOD.toSeconds()) < rereadSpan.toSeconds();
    }
}
