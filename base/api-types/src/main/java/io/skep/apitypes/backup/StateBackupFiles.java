package io.skep.apitypes.backup;

import java.time.Instant;
import java.util.List;

/**
 * A manager's local backups.
 *
 * @param files newest first
 */
public record StateBackupFiles(List<File> files) {
    /**
     * A local backup.
     *
     * @param path its path on the manager
     * @param time when it was made
     */
    public record File(String path, Instant time) {}
}
