package io.skep.apitypes.stack;

import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A deployment or rollback of a stack.
 *
 * @param stoppedServices the stack's services that are stopped now
 * @param id its ID
 * @param stack the stack's name
 * @param number its number in the stack's history
 * @param origin as in the request
 * @param key as in the request
 * @param undoes for a rollback, the ID of the deployment that it undoes
 * @param user who requested it; empty for the local socket
 * @param phase its step, or once {@code Finished}, its result
 * @param status the phase in words
 * @param details lines about the cause
 * @param finished whether it has ended
 * @param protectsData whether it copies volumes
 * @param startedAt when it was requested
 * @param finishedAt when it ended, in RFC 3339; empty until then
 * @param services the services that it changes or removes
 * @param plain whether it is a plain deployment, and not a safe update
 * @param direct whether it only records requests for single services, such as from the docker CLI, whose health was not
 *     judged
 * @param edit whether it is a direct change that a rollback without a number looks past, such as scaling
 * @param first whether it is the stack's first
 * @param applied the services that it has changed
 * @param pending the rest of {@code Services}
 * @param keptServices the services that its rollback left as they were
 * @param keptReason why a failure was not rolled back
 * @param notes what else it did
 * @param volumes the volumes that it copies
 * @param keptVolumes the volumes with the data that a restore replaced
 * @param canRollBackData whether its copy still exists
 * @param copyEnd why its copy is gone
 * @param copyEndCode the same for programs
 * @param unrestoredVolumes for a rollback, the volumes whose copy was used before
 * @param changes a line for each of up to 20 changed services
 * @param exposureChanges a line for each of up to 20 ways in that it adds, removes or changes; none if it was undone
 * @param returnsTo for a rollback, the number that it returns to
 * @param error why it failed
 * @param restartError why the restored version is not healthy
 * @param failedService the name of the service that failed
 * @param failedTask the ID of the task that failed
 * @param warnings by service, for {@code Applied} from the index {@code warningsFrom} on; absent in lists
 * @param canReturn whether a rollback can return to it; only in the history
 * @param exposedServices the services that return to an earlier image on data that a later one may have changed; only
 *     in the preview of a rollback
 */
public record StackDeployment(
        @OmitEmpty List<String> stoppedServices,
        String id,
        String stack,
        long number,
        String origin,
        String key,
        String undoes,
        String user,
        Phase phase,
        String status,
        List<String> details,
        boolean finished,
        boolean protectsData,
        Instant startedAt,
        String finishedAt,
        List<String> services,
        boolean plain,
        @OmitEmpty boolean direct,
        @OmitEmpty boolean edit,
        boolean first,
        List<String> applied,
        List<String> pending,
        List<String> keptServices,
        String keptReason,
        List<String> notes,
        List<String> volumes,
        List<String> keptVolumes,
        boolean canRollBackData,
        String copyEnd,
        @Nullable CopyEndCode copyEndCode,
        List<String> unrestoredVolumes,
        List<String> changes,
        @OmitEmpty List<String> exposureChanges,
        @Nullable Long returnsTo,
        String error,
        String restartError,
        String failedService,
        String failedTask,
        @Nullable Map<String, List<String>> warnings,
        @Nullable Boolean canReturn,
        @OmitEmpty List<String> exposedServices) {
    /** The steps and results of a deployment. */
    public enum Phase {
        /** It waits for backups, moves and scheduled runs to end. */
        WAITING,
        /** Nodes pull the images and copy the volumes, while the stack runs. */
        PREPARING,
        /** The services stop. */
        STOPPING,
        /** Nodes complete their copies. */
        COPYING,
        /** The new version starts. */
        STARTING,
        /** The new version is being undone. */
        REVERTING,
        /** Nodes put their copies back. */
        RESTORING,
        /** The previous version starts. */
        RESTARTING,
        /** It has succeeded. */
        SUCCEEDED,
        /** The new version did not become healthy, and was undone. */
        ROLLED_BACK,
        /** It ended before the new version started, and changed nothing. */
        ABORTED,
        /** It was ended as it was. */
        ABANDONED,
        /** The new version did not become healthy, and its changes stay. */
        FAILED,
        /** Another change to the stack ended it. Its changes so far stay. */
        SUPERSEDED,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * Which deployments to list.
     *
     * @param stack only those of this stack
     */
    public record ListQuery(String stack) {}

    /**
     * Which warnings to include.
     *
     * @param warningsFrom an index in {@code Applied}; if omitted, there are no warnings
     */
    public record InspectQuery(String warningsFrom) {}

    /**
     * How to end a deployment.
     *
     * @param abandon whether to end it as it is, and undo nothing
     */
    public record CancelQuery(boolean abandon) {}

    /** Returns whether Skep deleted its copy early, also if the manager sent no code. */
    public boolean wasCopyEvicted() {
        return (copyEndCode != null ? copyEndCode : CopyEndCode.ofStored(copyEnd)) == CopyEndCode.EVICTED;
    }

    public boolean isIn(Phase... phases) {
        return List.of(phases).contains(phase);
    }
}
