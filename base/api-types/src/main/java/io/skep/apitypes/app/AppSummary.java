package io.skep.apitypes.app;

import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.CurrentState;
import io.skep.apitypes.update.WatchedImage;
import io.skep.apitypes.usage.AppAvailability;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A stack, a service that belongs to none, or a project.
 *
 * @param name its name
 * @param reference what commands call it: its name, or {@code NODE/NAME} for a project if another app has that name
 * @param stack whether it is a stack
 * @param project absent unless it is one; it has no containers while it is down
 * @param version the image of the service that clients reach, or else of its first one
 * @param services the names of its services; none for a stack from git that is not deployed yet
 * @param volumes the names of the cluster's volumes that they mount
 * @param health whether it answers; absent if it has no service other than jobs
 * @param links the URLs of its HTTPS names, without wildcards and redirects to other sites
 * @param audience who gets through any of its names, ports and networks, in words; empty if it has none
 * @param survival what the loss of a node would do to it; absent without services
 * @param survivalText that verdict in a few words, as in {@code skep stack ls}
 * @param backup the state of its backups
 * @param images its services that have an update policy, with their newer images
 */
public record AppSummary(
        String name,
        String reference,
        boolean stack,
        @Nullable ProjectSummary project,
        String version,
        List<String> services,
        List<String> volumes,
        @Nullable Health health,
        List<String> links,
        String audience,
        @Nullable AppVerdict survival,
        String survivalText,
        Backup backup,
        List<WatchedImage> images) {
    /**
     * Selects the apps.
     *
     * @param all whether to list the projects too, also those that are down and have data, a restore point or a backup
     */
    public record Query(boolean all) {}

    /**
     * Whether an app answers now.
     *
     * @param state {@code Current} in one word
     * @param code the code of the cause, if there is one
     * @param cause as in {@code Current}, or why that is absent
     * @param current its state; absent without a quorum
     */
    public record Health(
            AppAvailability.State state,
            @Nullable FindingCode code,
            String cause,
            @Nullable CurrentState current) {
        public static final Health UNOBSERVED =
                new Health(AppAvailability.State.UNOBSERVED, null, "this manager has no quorum", null);
        public static final Health REMOVED = new Health(AppAvailability.State.REMOVED, null, "", null);

        public static Health of(CurrentState current) {
            AppAvailability.State state = switch (current.state()) {
                case ANSWERING, UNCHECKED ->
                    current.code() == null ? AppAvailability.State.UP : AppAvailability.State.DEGRADED;
                case STARTING, STOPPED -> AppAvailability.State.PLANNED;
                case FAILING -> AppAvailability.State.DOWN;
                case UNKNOWN -> AppAvailability.State.UNKNOWN;
            };
            return new Health(state, current.code(), current.cause(), current);
        }
    }

    /**
     * The backups of an app's data.
     *
     * @param state the first of the states that applies
     * @param time the oldest of the last backups of its data; absent if none has one
     */
    public record Backup(BackupState state, @Nullable Instant time) {}

    /** How well backups protect an app. */
    public enum BackupState {
        /** The last backup of a volume has failed. */
        FAILED,
        /** The backup of a volume has missed its schedule. */
        OVERDUE,
        /** The last backup of a volume may be useless, for example because it is empty. */
        SUSPECT,
        /** Some of its data has a backup, and some has none. */
        PARTIAL,
        /** None of its data has a backup. */
        NONE,
        /** All data that needs a backup by Skep has one. */
        COMPLETE,
        /** Labels say that another tool backs up its data. */
        ELSEWHERE,
        /** It has no data yet, or only disposable data. */
        NOT_NEEDED,
        /** A value of a newer release. */
        UNKNOWN
    }
}
