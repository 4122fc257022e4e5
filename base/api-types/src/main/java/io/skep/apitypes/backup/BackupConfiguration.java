package io.skep.apitypes.backup;

import io.skep.apitypes.json.OmitEmpty;
import org.jspecify.annotations.Nullable;

/**
 * A change of the backup settings. An absent setting keeps its value.
 *
 * @param repository required the first time; a missing repository is created
 * @param intervalSeconds the time between backups: 10 seconds to 31 days, or 0 for no schedule
 * @param offsetSeconds a time of day at which one starts, counted from midnight
 * @param timeZone of that time, such as {@code Australia/Sydney}; at first that of the manager's host
 * @param checkIntervalSeconds the time between checks: up to 366 days, or 0 for none
 * @param drillIntervalSeconds how often each app is started from its backup: up to 366 days, or 0 for never
 * @param keepLast the number of latest backups to keep: 1 to 10,000
 * @param keepDaily the number of days for which one backup each is kept: up to 10,000
 * @param keepWeekly the same for weeks
 * @param keepMonthly the same for months
 * @param maxDowntimeSeconds how long a backup may pause or stop a volume's tasks: 1 second to 1 day
 * @param disable whether to stop backing up and forget the settings; all other fields are then ignored
 */
public record BackupConfiguration(
        @Nullable RepositoryAccess repository,
        @Nullable Long intervalSeconds,
        @Nullable Long offsetSeconds,
        @OmitEmpty String timeZone,
        @Nullable Long checkIntervalSeconds,
        @Nullable Long drillIntervalSeconds,
        @Nullable Long keepLast,
        @Nullable Long keepDaily,
        @Nullable Long keepWeekly,
        @Nullable Long keepMonthly,
        @Nullable Long maxDowntimeSeconds,
        @OmitEmpty boolean disable) {
    /** Stops the backups, and changes nothing else. */
    public static final BackupConfiguration DISABLE =
            new BackupConfiguration(null, null, null, "", null, null, null, null, null, null, null, true);

    /** Changes only the repository. */
    public static BackupConfiguration of(RepositoryAccess repository) {
        return new BackupConfiguration(repository, null, null, "", null, null, null, null, null, null, null, false);
    }
}
