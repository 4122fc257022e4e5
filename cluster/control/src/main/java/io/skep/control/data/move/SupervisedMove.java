package io.skep.control.data.move;

import io.skep.control.data.activity.SupervisedOperation;
import io.skep.control.data.activity.SupervisedStep;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeMove.Phase;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The steps of one attempt of a move. One that times out is not repeated, because that would stop the app again. */
public record SupervisedMove(VolumeMove move) implements SupervisedOperation {
    /** The app runs meanwhile, but its backups wait. */
    private static final Duration STALL_LIMIT = Duration.ofHours(6);

    public static @Nullable SupervisedOperation of(VolumeRecord volume) {
        return VolumeRecords.isMoving(volume) && volume.getMove().getPhase() != Phase.WAITING && Move.isFirst(volume)
                ? new SupervisedMove(volume.getMove())
                : null;
    }

    @Override
    public SupervisedStep step(ClusterState state) {
        String id = move.getId() + "/" + move.getAttempt();
        VolumeProgress progress = move.getProgress();
        Duration limit = SupervisedStep.copyLimit(progress.getTotalBytes(), progress.getTotalFiles());
        SupervisedStep step = switch (move.getPhase()) {
            case STOPPING -> SupervisedStep.of(id, "stopping the tasks").stopping(Move.names(move), move.getSourceId());
            case FINAL_COPY ->
                SupervisedStep.of(id, move.getSwitchover() ? "switching the roles" : "the final copy")
                        .within(limit)
                        .withProgress(progress);
            default ->
                SupervisedStep.of(id, "a step of the copy")
                        .within(STALL_LIMIT.plus(limit))
                        .withProgress(progress);
        };
        return step.on(List.of(move.getSourceId(), move.getTargetId()));
    }

    @Override
    public void tasksStopped(Transaction transaction, Instant now) {
        Move transitions = new Move(transaction, now, move);
        if (!move.getSwitchover()) {
            transitions.startFinalCopy();
        } else if (Switchover.isInSync(transaction.state(), move)) {
            transitions.startDemotion();
        }
    }

    @Override
    public void undo(Transaction transaction, Instant now, String reason) {
        new Move(transaction, now, move).end(Phase.FAILED, reason);
    }

    @Override
    public void nodeLost(Transaction transaction, Instant now, String reason) {
        new Move(transaction, now, move).retry(reason);
    }
}
