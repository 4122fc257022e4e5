package io.skep.manager.dispatcher;

import io.skep.control.data.ledger.ClaimedData;
import io.skep.control.project.ProjectClaims;
import io.skep.store.Commit;
import io.skep.store.Store;
import io.skep.wire.StackClaims;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** Finds the data that stacks claim once per change, for all sessions of a manager. Thread-safe. */
final class NodeClaims {
    private final AtomicBoolean outdated = new AtomicBoolean();
    private @Nullable ClaimedData claimed;

    /** Returns whether a commit may have changed the claims. */
    boolean committed(Commit commit) {
        boolean changed = commit.reset() || commit.events().stream().anyMatch(ClaimedData::isAffectedBy);
        if (changed) {
            outdated.set(true);
        }
        return changed || commit.events().stream().anyMatch(event -> ProjectClaims.isAffectedBy(event, commit.after()));
    }

    synchronized StackClaims on(Store store, String nodeId) {
        if (outdated.getAndSet(false) || claimed == null) {
            claimed = new ClaimedData(store.state());
        }
        return claimed.on(nodeId).toBuilder()
                .addAllProjects(ProjectClaims.on(store.state(), nodeId))
                .setReplaceable(ProjectClaims.isReplaceable(store.state(), nodeId))
                .build();
    }
}
