package io.skep.control.data.replica;

import io.skep.control.data.activity.Holds;
import io.skep.control.data.activity.SupervisedOperation;
import io.skep.control.data.activity.SupervisedStep;
import io.skep.control.data.volume.Replicas;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The steps of a {@link ReplicaConversion}. */
public record SupervisedConversion(VolumeRecord volume) implements SupervisedOperation {
    public static @Nullable SupervisedOperation of(VolumeRecord volume) {
        return Replicas.isConverting(volume) && !volume.getNodeId().isEmpty() ? new SupervisedConversion(volume) : null;
    }

    @Override
    public SupervisedStep step(ClusterState state) {
        ReplicaPair pair = Replicas.pair(volume);
        VolumeProgress progress = pair.getProgress();
        SupervisedStep step;
        if (pair.getLast()) {
            long bytes = Math.max(
                    pair.getSparse() ? pair.getPrimaryHealth().getDiskBytes() : pair.getSizeBytes(),
                    progress.getTotalBytes());
            step = SupervisedStep.of(pair.getId(), "the final copy")
                    .within(SupervisedStep.copyLimit(bytes, progress.getTotalFiles()))
                    .withProgress(progress);
        } else if (Holds.isHeldBy(volume, pair.getId())) {
            step = SupervisedStep.of(pair.getId(), "stopping the tasks")
                    .stopping(List.of(volume.getName()), volume.getNodeId());
        } else {
            step = SupervisedStep.of(pair.getId(), "copying");
        }
        return step.on(List.of(volume.getNodeId()));
    }

    @Override
    public void tasksStopped(Transaction transaction, Instant now) {
        transaction.put(Kind.VOLUME, Replicas.with(volume, pair -> pair.setLast(true)));
    }

    @Override
    public void undo(Transaction transaction, Instant now, String reason) {
        ReplicaConversion.fail(transaction, now, volume, reason);
    }

    /** This is no failure, so the conversion begins again as soon as the node returns. */
    @Override
    public void nodeLost(Transaction transaction, Instant now, String reason) {
        transaction.put(Kind.VOLUME, ReplicaConversion.cancelled(transaction.state(), volume, now));
    }
}
