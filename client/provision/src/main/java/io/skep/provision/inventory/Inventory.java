package io.skep.provision.inventory;

import io.skep.apitypes.backup.BackupConfiguration;
import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.RepositoryAccess;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The content of {@code cluster.yaml}.
 *
 * @param daemon the {@code daemon.json} settings that all hosts share, including the LAN domain
 * @param volumePolicy {@code pinned} or {@code docker}
 * @param floatingAddress empty to leave the cluster's setting as it is
 * @param proxy null to leave the cluster's settings as they are
 */
public record Inventory(
        String name,
        List<InventoryHost> hosts,
        Map<String, Object> daemon,
        String volumePolicy,
        String floatingAddress,
        @Nullable ProxySection proxy,
        @Nullable BackupTarget backup,
        @Nullable StorageSection storage,
        AutomationSections automation) {
    /**
     * The restic repository for backups.
     *
     * @param schedule the schedule and retention that the file sets
     * @param sftp the credentials of an SFTP repository, or null
     */
    public record BackupTarget(
            String repository, Schedule schedule, @Nullable ApiSettings<SftpLogin> sftp) {}

    /** The content of the files that open an SFTP repository. */
    public record SftpLogin(String privateKey, String knownHosts) {
        /** Omits the secrets. */
        @Override
        public String toString() {
            return "SftpLogin";
        }
    }

    /** The schedule and retention of backups. Null leaves the cluster's setting as it is. */
    public record Schedule(
            @Nullable Long intervalSeconds,
            @Nullable Long offsetSeconds,
            @Nullable Long drillIntervalSeconds,
            @Nullable Long keepLast,
            @Nullable Long keepDaily,
            @Nullable Long keepWeekly,
            @Nullable Long keepMonthly) {
        /** Returns the request that applies it, and also sets a repository unless that is null. */
        public BackupConfiguration request(@Nullable RepositoryAccess repository) {
            return new BackupConfiguration(
                    repository,
                    intervalSeconds,
                    offsetSeconds,
                    "",
                    null,
                    drillIntervalSeconds,
                    keepLast,
                    keepDaily,
                    keepWeekly,
                    keepMonthly,
                    null,
                    false);
        }

        public boolean differsFrom(BackupOverview current) {
            return differs(intervalSeconds, current.intervalSeconds())
                    || differs(offsetSeconds, current.offsetSeconds())
                    || differs(drillIntervalSeconds, current.drillIntervalSeconds())
                    || differs(keepLast, current.keepLast())
                    || differs(keepDaily, current.keepDaily())
                    || differs(keepWeekly, current.keepWeekly())
                    || differs(keepMonthly, current.keepMonthly());
        }

        private static boolean differs(@Nullable Long wanted, @Nullable Long current) {
            return wanted != null && !wanted.equals(Objects.requireNonNullElse(current, 0L));
        }
    }
}
