package io.skep.control.data.move;

import io.skep.common.text.ByteSizes;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.volume.Move;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeProgress;
import java.util.Locale;

/** Describes the state of a move for {@code skep volume move} and {@code skep why}. */
public final class MoveStatus {
    private MoveStatus() {}

    /** Returns what a move is doing, or how it ended. */
    public static String describe(ClusterState state, VolumeMove move) {
        String source = Nodes.name(state, move.getSourceId());
        String target = Nodes.name(state, move.getTargetId());
        Activity blocker = move.getPhaseValue() <= VolumeMove.Phase.COPYING_VALUE ? Move.blocker(state, move) : null;
        if (blocker != null) {
            return "waiting for " + blocker.title();
        }
        return switch (move.getPhase()) {
            case WAITING ->
                move.getError().isEmpty()
                        ? move.getSwitchover()
                                ? Switchover.awaited(state, move)
                                : "waiting for other moves of " + source + " or " + target
                        : "waiting to continue: " + move.getError();
            case COPYING ->
                move.getCaughtUp()
                        ? "copied; waiting for " + target + " to be ready"
                        : "copying" + progress(move.getProgress());
            case STOPPING -> "stopping the tasks on " + source;
            case FINAL_COPY ->
                move.getSwitchover() ? "switching the roles of the replicas" : "copying the last changes and verifying";
            case COMPLETED -> "moved to " + target;
            case FAILED -> "failed: " + move.getError();
            case CANCELLED -> "cancelled";
            case UNRECOGNIZED -> "in an unknown phase";
        };
    }

    static String progress(VolumeProgress progress) {
        if (progress.getPass() == 0) {
            return ": connecting, measuring the volume and checking free space";
        }
        return String.format(
                Locale.ROOT,
                ", pass %d: %s of %s, %,d of %,d files",
                progress.getPass(),
                ByteSizes.format(progress.getBytes()),
                ByteSizes.format(Math.max(progress.getBytes(), progress.getTotalBytes())),
                progress.getFiles(),
                Math.max(progress.getFiles(), progress.getTotalFiles()));
    }
}
