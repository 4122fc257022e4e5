package io.skep.apitypes.backup;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The backup settings and the latest results. Without a repository, the settings are absent.
 *
 * @param name that of the repository which the settings and results are about
 * @param location the repository
 * @param appendOnly whether it refuses deletions, so that retention removes nothing
 * @param repositories all repositories, the one that restores and drills read first
 * @param intervalSeconds the time between backups: 10 seconds to 31 days, or 0 for no schedule
 * @param offsetSeconds a time of day at which one starts, counted from midnight
 * @param timeZone of that time
 * @param checkIntervalSeconds the time between checks: up to 366 days, or 0 for none
 * @param drillIntervalSeconds how often each app is started from its backup, or 0 for never
 * @param keepLast the number of latest backups to keep: 1 to 10,000
 * @param keepDaily the number of days for which one backup each is kept: up to 10,000
 * @param keepWeekly the same for weeks
 * @param keepMonthly the same for months
 * @param maxDowntimeSeconds how long a backup may pause or stop a volume's tasks: 1 second to 1 day
 * @param created true if this request has created the repository
 * @param rehearsal true if the cluster is the rehearsal of a restore
 * @param nextRun when the next scheduled run is due
 * @param steps the steps of a complete run
 * @param mounts the mounts of all services
 * @param apps what the repository has of each app; absent without a repository
 * @param warnings about unprotected mounts, and the repository's location
 */
public record BackupOverview(
        @OmitEmpty String name,
        @OmitEmpty String location,
        @OmitEmpty boolean appendOnly,
        @OmitEmpty List<Repository> repositories,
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
        @OmitEmpty boolean created,
        @OmitEmpty boolean rehearsal,
        @Nullable Instant nextRun,
        List<Step> steps,
        List<Mount> mounts,
        @Nullable List<App> apps,
        List<String> warnings) {
    /**
     * One of the cluster's repositories.
     *
     * @param name its name
     * @param location where it is
     * @param appendOnly whether it refuses deletions
     * @param lastBackup when the cluster state was last saved to it
     * @param problem the first step that has failed or is overdue, with the reason
     */
    public record Repository(
            String name,
            String location,
            boolean appendOnly,
            @Nullable Instant lastBackup,
            @OmitEmpty String problem) {}

    /**
     * Selects a repository.
     *
     * @param repository its name. Without one, a run and the end of backups are about all, and the rest about the first
     */
    public record Query(String repository) {}

    /**
     * What the repository has of a stack, a project, or a service outside stacks.
     *
     * @param name its name
     * @param canStart whether the backup has all that it needs; this is not a trial
     * @param severalMoments why the latest backups of its volumes are not of one moment
     * @param images the images that the backup has
     * @param directory the project directory whose files the backup has
     * @param nodeId the node of that directory
     * @param leftOut what the backup lacks, each with the reason
     * @param projectData a project's volumes and host paths that the backup has
     * @param drill its last drill; absent if it had none
     * @param lastBackup when the oldest part of its latest backup was made; absent if a part has none
     * @param bytes the disk space of its data and files, without its pinned volumes
     * @param missing those of {@code leftOut} that the owner has not excluded
     * @param choices its volumes and host paths
     */
    public record App(
            @JsonName("App") String name,
            boolean canStart,
            @OmitEmpty String severalMoments,
            List<String> images,
            @OmitEmpty String directory,
            @OmitEmpty String nodeId,
            List<String> leftOut,
            @OmitEmpty List<ProjectData> projectData,
            @Nullable DrillReport drill,
            @Nullable Instant lastBackup,
            long bytes,
            List<String> missing,
            List<Choice> choices) {}

    /**
     * A volume or host path that the owner can include or exclude.
     *
     * @param node the name of its node
     * @param source the volume's name, or the host path
     * @param saved whether the backup has it
     * @param bytes its disk space, if it is saved
     */
    public record Choice(String node, String source, boolean saved, long bytes) {}

    /**
     * A volume or host path of a project.
     *
     * @param name by which the requests for a volume's backups and files take it
     * @param source the volume's name, or the host path
     */
    public record ProjectData(@JsonName("Volume") String name, String source) {}
    /**
     * The latest result of one step.
     *
     * @param name {@code volume NAME}, {@code project NODE/NAME}, {@code registry}, {@code files}, {@code state},
     *     {@code retention} or {@code check}
     * @param lastSuccess when it last succeeded
     * @param error why the last attempt failed
     * @param overdue whether it has missed its schedule
     * @param running whether it is running
     * @param suspicion why the latest backup of a volume is suspect, such as {@code is empty}
     * @param noFiles whether that backup has no files
     * @param oldDump whether its dump command did not run, because the service was stopped
     */
    public record Step(
            String name,
            @Nullable Instant lastSuccess,
            @OmitEmpty String error,
            boolean overdue,
            boolean running,
            @OmitEmpty String suspicion,
            @OmitEmpty boolean noFiles,
            @OmitEmpty boolean oldDump) {}

    /**
     * The protection of one mount.
     *
     * @param service the service's name
     * @param target the path in the container
     * @param source in words, such as {@code volume data} or {@code bind /srv/data}
     * @param status whether its data is backed up
     * @param reason explains the status
     * @param hints how to protect an unprotected mount
     */
    public record Mount(
            String service,
            String target,
            String source,
            Protection status,
            @OmitEmpty String reason,
            List<Hint> hints) {}

    /** Whether a mount's data survives the loss of its node. */
    public enum Protection {
        /** Skep backs it up. */
        @JsonName("backed up")
        BACKED_UP,
        /** A label says that another tool backs it up. */
        @JsonName("backed up elsewhere")
        BACKED_UP_ELSEWHERE,
        /** It may be lost. */
        DISPOSABLE,
        /** It has no backup. */
        UNPROTECTED,
        /** It needs no backup, for example because it is read-only. */
        @JsonName("not data")
        NOT_DATA,
        /** A value of a newer release. */
        UNKNOWN
    }
}
