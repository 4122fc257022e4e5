package io.skep.control.model;

import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Transaction;
import io.skep.wire.VolumeSurvey;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A control loop that reconciles one aspect of the cluster state.
 *
 * <p>A loop observes every change, including its own, exactly once, in order and before its next turn. Anything it
 * caches must be derivable from the state, because its constructor rebuilds it after a leader change. Turns repeat
 * within a step until no loop makes a change, so a turn without new events must change nothing.
 *
 * <p>A loop that may change many objects stops when {@link Transaction#isFull()} and keeps the remaining work for its
 * next turn, which it does not need to request.
 */
public interface Loop {
    /**
     * Observes a change.
     *
     * @param state the current state, which may already include later changes
     */
    void observe(Event<?> event, ClusterState state);

    /**
     * Receives the leader's wall clock before each step. Unlike the time of a step it can go back, and it does not stay
     * ahead after some manager's clock was wrong.
     */
    default void setWallClock(Instant time) {}

    /** Reconciles the state by writing to the transaction. */
    void act(Transaction transaction, Instant now);

    /** Returns the deadline for this loop's next turn, or null if it only reacts to events. */
    @Nullable
    Instant nextWake();

    /** Returns whether the loops after this one get no turns for now. They still observe all changes. */
    default boolean suspendsLaterLoops() {
        return false;
    }

    /** Receives the volume survey of a command in this step, for use in the loop's next turn. */
    default void surveyed(VolumeSurvey survey) {}
}
