package io.skep.provision.inventory;

import java.util.List;
import java.util.Map;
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
     * @param schedule the schedule and retention that the file sets, by the field names of {@code /skep/backup}
     * @param sftp the credentials of an SFTP repository, or null
     */
    public record BackupTarget(
            String repository,
            Map<String, Long> schedule,
            @Nullable ApiSettings sftp) {}
}
