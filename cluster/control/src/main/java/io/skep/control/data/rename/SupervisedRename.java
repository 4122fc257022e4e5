package io.skep.control.data.rename;

import io.skep.control.data.activity.SupervisedOperation;
import io.skep.control.data.activity.SupervisedStep;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeRename;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The steps of a rename. Once its node has been told to begin, only that node knows which name has the data. So the
 * last step cannot be undone, and waits for a node that is down.
 */
public record SupervisedRename(VolumeRename rename) implements SupervisedOperation {
    public static @Nullable SupervisedOperation of(VolumeRecord volume) {
        return VolumeRenames.isSource(volume) ? new SupervisedRename(volume.getRename()) : null;
    }

    @Override
    public SupervisedStep step(ClusterState state) {
        SupervisedStep step = isStopping()
                ? SupervisedStep.of(rename.getId(), "stopping the tasks")
                        .stopping(List.of(rename.getFrom(), rename.getTo()), rename.getNodeId())
                : SupervisedStep.of(rename.getId(), "renaming");
        return step.on(List.of(rename.getNodeId()));
    }

    private boolean isStopping() {
        return rename.getPhase() == VolumeRename.Phase.STOPPING;
    }

    @Override
    public void tasksStopped(Transaction transaction, Instant now) {
        VolumeRenames.begin(transaction, rename);
    }

    @Override
    public void undo(Transaction transaction, Instant now, String reason) {
        VolumeRenames.fail(transaction, rename, reason);
    }

    @Override
    public void nodeLost(Transaction transaction, Instant now, String reason) {
        if (isStopping() || transaction.state().nodes().get(rename.getNodeId()) == null) {
            undo(transaction, now, reason);
        }
    }
}
