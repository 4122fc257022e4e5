package io.skep.control.deployment.update;

import io.skep.control.data.activity.SupervisedOperation;
import io.skep.control.data.activity.SupervisedStep;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.StackUpdate;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A safe update or rollback that has stopped its stack, but has changed nothing yet. The supervisor restarts the stack
 * if that takes too long. The later phases have the update's own timeout, or cannot be undone.
 */
public record UpdateDowntime(StackUpdate update) implements SupervisedOperation {
    private static final Duration LIMIT = Duration.ofMinutes(15);

    /** Returns null in any other phase. */
    public static @Nullable UpdateDowntime of(StackUpdate update) {
        return update.getProtectsData()
                        && (update.getPhase() == StackUpdate.Phase.STOPPING
                                || update.getPhase() == StackUpdate.Phase.COPYING)
                ? new UpdateDowntime(update)
                : null;
    }

    @Override
    public SupervisedStep step(ClusterState state) {
        return SupervisedStep.of(update.getId(), UpdateText.status(update))
                .on(update.getNodesList().stream()
                        .map(StackUpdate.NodeWork::getNodeId)
                        .toList())
                .within(LIMIT);
    }

    @Override
    public void undo(Transaction transaction, Instant now, String reason) {
        UpdateRecords.fail(transaction, now, update.toBuilder(), reason);
    }
}
