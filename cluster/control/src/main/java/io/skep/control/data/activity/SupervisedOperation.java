package io.skep.control.data.activity;

import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * An unfinished operation, as {@link ActivitySupervisor} sees it. Each instance stands for one version of its record.
 */
public interface SupervisedOperation {
    SupervisedStep step(ClusterState state);

    /** Returns why the operation cannot continue, or null. */
    default @Nullable String obstacle(ClusterState state) {
        return null;
    }

    /** Takes the next step, once the tasks that the current one waits for have stopped. */
    default void tasksStopped(Transaction transaction, Instant now) {}

    /** Leaves the current step, so that the tasks start again on the data that they had. */
    void undo(Transaction transaction, Instant now, String reason);

    default void nodeLost(Transaction transaction, Instant now, String reason) {
        undo(transaction, now, reason);
    }
}
