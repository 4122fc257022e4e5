package io.skep.engine.copy;

import io.skep.common.volume.SpaceShortageException;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;

/** Fails a copy before it fills its disk. */
final class SpaceGuard {
    static final int FILE_BYTES_MIN = 4096;

    /** A copy leaves 5 % of the file system free, or this much if that is less. */
    private static final long RESERVE_BYTES_MAX = 1L << 30;

    private static final long CHECK_BYTES = 16 << 20;

    private final FileStore disk;
    private final String advice;
    private long uncheckedBytes;

    SpaceGuard(Path directory, String advice) throws IOException {
        this.disk = Files.getFileStore(directory);
        this.advice = advice;
    }

    /** Announces a write. The volume may grow during the copy, and so may everything else on this disk. */
    void beforeWrite(long bytes) throws IOException {
        uncheckedBytes += Math.max(FILE_BYTES_MIN, bytes);
        if (uncheckedBytes >= CHECK_BYTES) {
            require(uncheckedBytes);
            uncheckedBytes = 0;
        }
    }

    boolean fits(long bytes) throws IOException {
        return bytes <= disk.getUsableSpace() - reserve();
    }

    private long reserve() throws IOException {
        return Math.min(RESERVE_BYTES_MAX, disk.getTotalSpace() / 20);
    }

    void require(long bytes) throws IOException {
        long reserve = reserve();
        long free = disk.getUsableSpace();
        if (bytes > free - reserve) {
            throw new SpaceShortageException(bytes, reserve, free, advice);
        }
    }
}
