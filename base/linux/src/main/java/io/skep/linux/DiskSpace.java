package io.skep.linux;

import java.io.File;
import java.nio.file.Path;

/** The used and available bytes of a file system. As in df, blocks that are reserved for root count as neither. */
public record DiskSpace(long usedBytes, long availableBytes) {
    /** Measures the file system of a path; both numbers are 0 if the path does not exist. */
    public static DiskSpace of(Path path) {
        File file = path.toFile();
        return new DiskSpace(file.getTotalSpace() - file.getFreeSpace(), file.getUsableSpace());
    }

    public boolean isUsedAbove(int percent) {
        return usedBytes * 100.0 > (double) (usedBytes + availableBytes) * percent;
    }
}
