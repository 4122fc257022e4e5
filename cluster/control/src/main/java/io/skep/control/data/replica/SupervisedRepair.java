package io.skep.control.data.replica;

import io.skep.common.text.ShellWords;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Holds;
import io.skep.control.data.activity.RecordedActivities;
import io.skep.control.data.activity.SupervisedOperation;
import io.skep.control.data.activity.SupervisedStep;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.ReplicaRepair;
import io.skep.wire.ReplicaRepair.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The steps of a repair. The primary compares the replicas, and checks the file system once the tasks have stopped. */
public record SupervisedRepair(VolumeRecord volume) implements SupervisedOperation {
    public static @Nullable SupervisedOperation of(VolumeRecord volume) {
        return isRunning(Replicas.pair(volume)) ? new SupervisedRepair(volume) : null;
    }

    private static boolean isRunning(ReplicaPair pair) {
        return pair.hasRepair() && pair.getRepair().getPhaseValue() < Phase.SUCCEEDED_VALUE;
    }

    /**
     * Begins a repair, unless the same one is running.
     *
     * @param fromId the node whose replica counts where the two differ, or empty
     */
    public static void begin(Transaction transaction, VolumeRecord volume, String fromId) {
        String refusal = refusal(transaction.state(), volume, fromId);
        ReplicaPair pair = Replicas.pair(volume);
        if (refusal != null) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "cannot repair volume " + volume.getName() + ": " + refusal);
        } else if (!isRunning(pair)) {
            ReplicaRepair.Builder repair = ReplicaRepair.newBuilder()
                    .setNumber(pair.getRepair().getNumber() + 1)
                    .setGeneration(volume.getGeneration())
                    .setKeepPrimary(!fromId.isEmpty());
            transaction.put(Kind.VOLUME, Replicas.with(volume, next -> next.setRepair(repair)));
        }
    }

    private static @Nullable String refusal(ClusterState state, VolumeRecord volume, String fromId) {
        ReplicaPair pair = Replicas.pair(volume);
        Node owner = state.nodes().get(volume.getNodeId());
        String from = Nodes.name(state, fromId);
        if (!Replicas.isReplicated(volume) || Replicas.isConverting(volume)) {
            return "it is not replicated synchronously, so it has no file system of its own";
        } else if (owner == null || !Nodes.isReady(state, owner.getId()) || pair.getState() == State.RECOVERING) {
            return "its node is down, or does not use it; see \"skep status\"";
        } else if (fromId.isEmpty()) {
            return null;
        } else if (fromId.equals(pair.getStandbyId())) {
            return "node " + from + " is its standby; run \"skep volume move " + volume.getName() + " --to "
                    + ShellWords.quote(from) + "\" first";
        } else if (!fromId.equals(owner.getId())) {
            return "node " + from + " has no current copy of it";
        }
        return isRunning(pair) && !pair.getRepair().getKeepPrimary()
                ? "another repair is running; try again afterwards"
                : null;
    }

    /** Applies the phase that the primary asks for. It repeats the request until that has happened. */
    static VolumeRecord reported(ClusterState state, VolumeRecord volume, ReplicaRepair seen, Instant now) {
        ReplicaPair pair = Replicas.pair(volume);
        Phase phase = pair.getRepair().getPhase();
        if (!isRunning(pair) || seen.getNumber() != pair.getRepair().getNumber()) {
            return volume;
        } else if (seen.getPhase() == Phase.FAILED || (seen.getPhase() == Phase.SUCCEEDED && phase == Phase.CHECKING)) {
            return ended(volume, seen.getPhase(), seen.getResult());
        } else if (seen.getPhase() == Phase.STOPPING
                && phase == Phase.COMPARING
                && !volume.hasHold()
                && new Activities(state).conflict(RecordedActivities.repair(volume)) == null) {
            return Holds.place(enter(volume, Phase.STOPPING, ""), pair.getId(), "it is being repaired", now);
        }
        return volume;
    }

    private static VolumeRecord enter(VolumeRecord volume, Phase phase, String result) {
        return Replicas.with(
                volume, pair -> pair.getRepairBuilder().setPhase(phase).setResult(result));
    }

    private static VolumeRecord ended(VolumeRecord volume, Phase phase, String result) {
        // A conversion holds the volume under the same ID.
        return enter(
                RecordedActivities.hasRepair(volume)
                        ? Holds.release(volume, Replicas.pair(volume).getId())
                        : volume,
                phase,
                result);
    }

    @Override
    public SupervisedStep step(ClusterState state) {
        ReplicaPair pair = Replicas.pair(volume);
        String id = pair.getId() + "/" + pair.getRepair().getNumber();
        Phase phase = pair.getRepair().getPhase();
        SupervisedStep step = phase == Phase.STOPPING
                ? SupervisedStep.of(id, "stopping the tasks").stopping(List.of(volume.getName()), volume.getNodeId())
                : SupervisedStep.of(id, phase == Phase.CHECKING ? "the check" : "the comparison")
                        .within(SupervisedStep.copyLimit(pair.getPrimaryHealth().getDiskBytes(), 0));
        return step.on(List.of(volume.getNodeId()));
    }

    @Override
    public @Nullable String obstacle(ClusterState state) {
        return Replicas.pair(volume).getRepair().getGeneration() != volume.getGeneration()
                        || Replicas.isConverting(volume)
                ? "the volume has moved, or got other data; start the repair again"
                : null;
    }

    @Override
    public void tasksStopped(Transaction transaction, Instant now) {
        transaction.put(Kind.VOLUME, enter(volume, Phase.CHECKING, ""));
    }

    @Override
    public void undo(Transaction transaction, Instant now, String reason) {
        transaction.put(Kind.VOLUME, ended(volume, Phase.FAILED, reason));
    }
}
