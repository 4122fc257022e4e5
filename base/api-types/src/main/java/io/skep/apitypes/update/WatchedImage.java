package io.skep.apitypes.update;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A service with an update policy.
 *
 * @param id the service's ID
 * @param name the service's name
 * @param stack its stack
 * @param policy {@code notify}, {@code digest}, {@code patch} or {@code minor}
 * @param window when an update may start; empty for any time
 * @param minAgeSeconds how long a new image must have been known
 * @param intervalSeconds the time between checks
 * @param owner the user whose permissions the updates have
 * @param image the current image
 * @param available the newer image that the state is about, or empty
 * @param newerRelease the newest tag outside the policy, or empty; it does not change the state
 * @param state the next step
 * @param detail the cause of that state, or empty
 * @param waitCode in the state {@code waiting}: the cause, for programs
 * @param dueAt when a waiting update becomes due, if that is known
 * @param checkedAt the time of the last check
 */
public record WatchedImage(
        String id,
        String name,
        String stack,
        String policy,
        String window,
        long minAgeSeconds,
        long intervalSeconds,
        String owner,
        String image,
        String available,
        String newerRelease,
        State state,
        String detail,
        @Nullable WaitCode waitCode,
        @Nullable Instant dueAt,
        @Nullable Instant checkedAt) {
    /** The next step for a service. */
    public enum State {
        /** The leader is querying the registry. */
        CHECKING,
        /** The policy allows no newer image. */
        CURRENT,
        /** There is a newer image, but the policy only notifies. */
        AVAILABLE,
        /** There is a newer image, which cannot be installed yet. */
        WAITING,
        /** The update is about to start. */
        DUE,
        /** The service's stack is being updated. */
        UPDATING,
        /** The newest image lacks a platform. */
        UNSUITABLE,
        /** The newest image was deployed before, and failed or was rolled back. */
        SKIPPED,
        /** The check failed. */
        ERROR,
        /** A value of a newer release. */
        UNKNOWN
    }

    /** Why an image update waits. */
    public enum WaitCode {
        /** The image is younger than the minimum age. */
        MINIMUM_AGE,
        /** Updates are paused since a restore. */
        PAUSED,
        /** The service is stopped. */
        SERVICE_STOPPED,
        /** The service is scaled to 0. */
        NO_REPLICAS,
        /** A rolling update is in progress. */
        ROLLING_UPDATE,
        /** The leader has rejected the update. */
        REJECTED,
        /** The last attempt was aborted recently. */
        ATTEMPT_ABORTED,
        /** The update window is closed. */
        OUTSIDE_WINDOW,
        /** The image has its volume at another path, so the owner has to decide. */
        DATA_PATH_CHANGED,
        /** Another operation on the stack or its data is in progress. */
        BUSY,
        /** A value of a newer release. */
        UNKNOWN
    }
}
