package io.skep.control.data.move;

import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.VolumeRecords;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.CommandResults;
import io.skep.control.model.IdSource;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CommandResult;
import io.skep.wire.MoveVolume;
import io.skep.wire.Node;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;

/** Handles the commands that start and cancel a move. The result of both is the move's ID. */
public final class MoveCommands {
    private static final Duration RETENTION_MAX = Duration.ofDays(3650);

    private final IdSource ids;
    private final MoveTargetCheck check;

    public MoveCommands(IdSource ids, MoveTargetCheck check) {
        this.ids = ids;
        this.check = check;
    }

    public CommandResult handle(Transaction transaction, Instant now, MoveVolume command) {
        VolumeRecord volume = transaction.state().volumes().get(command.getName());
        if (volume == null) {
            throw new CommandException(
                    Code.NOT_FOUND, "volume " + command.getName() + " is not pinned; see \"skep volume ls\"");
        }
        return CommandResults.ofId(
                command.getCancel() ? cancel(transaction, now, volume) : start(transaction, now, volume, command));
    }

    private static String cancel(Transaction transaction, Instant now, VolumeRecord volume) {
        if (!VolumeRecords.isMoving(volume)) {
            throw new CommandException(Code.FAILED_PRECONDITION, "volume " + volume.getName() + " is not being moved");
        }
        new Move(transaction, now, volume.getMove()).end(VolumeMove.Phase.CANCELLED, "");
        return volume.getMove().getId();
    }

    private String start(Transaction transaction, Instant now, VolumeRecord volume, MoveVolume command) {
        ClusterState state = transaction.state();
        Node target = Lookups.require(state, Kind.NODE, command.getTargetId());
        long retentionSeconds = command.getRetention().getSeconds();
        if (retentionSeconds < 0 || retentionSeconds > RETENTION_MAX.toSeconds()) {
            throw new CommandException(
                    Code.INVALID_ARGUMENT, "the retention must be between 0 and " + RETENTION_MAX.toDays() + " days");
        }
        if (VolumeRecords.isMoving(volume) && volume.getMove().getTargetId().equals(target.getId())) {
            // Repeating the command returns the move in progress.
            return volume.getMove().getId();
        }
        String prefix = "cannot move volume " + volume.getName();
        if (volume.getKind() != VolumeRecord.Kind.PINNED) {
            throw refusal(prefix + ": it is a shared volume, which every node with its file system can use");
        } else if (volume.getNodeId().isEmpty() && !volume.getAmbiguous()) {
            throw refusal(prefix + ": no node has its data yet");
        } else if (volume.getNodeId().equals(target.getId())) {
            throw refusal(prefix + ": it is already on node " + DisplayFormat.name(target));
        }
        VolumeGroup group = new VolumeGroups(state).forMove(volume);
        if (!VolumeRecords.isMoving(volume)) {
            new Activities(state)
                    .requireNotRefused(Activity.ofStack(
                            ActivityKind.MOVE,
                            volume.getStack(),
                            group.volumes().stream().map(VolumeRecord::getName).toList()));
        }
        String obstacle = group.obstacle(state);
        if (obstacle != null) {
            throw refusal(prefix + ": " + obstacle);
        }
        String rejection = group.rejection(state, target, check);
        if (rejection != null) {
            throw refusal(prefix + " to node " + DisplayFormat.name(target) + ": " + rejection);
        }
        VolumeMove.Builder move = VolumeMove.newBuilder().setId(ids.nextId()).setTargetId(target.getId());
        if (command.hasRetention()) {
            move.getRetentionBuilder().setSeconds(retentionSeconds);
        }
        group.start(transaction, now, move);
        return move.getId();
    }

    private static CommandException refusal(String text) {
        return new CommandException(Code.FAILED_PRECONDITION, text);
    }
}
