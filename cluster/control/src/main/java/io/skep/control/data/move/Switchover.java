package io.skep.control.data.move;

import io.skep.common.label.StackLabels;
import io.skep.control.data.mount.ProtectedProjects;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.CompleteCopy;
import io.skep.wire.Node;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.PeriodicTakeover;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeMove.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The move of replicated volumes. It waits until the target is their standby and in sync, stops the tasks, and
 * exchanges the roles once the primary has stepped down. {@code StandbyChoice} makes the target the standby.
 * Periodically copied volumes get a last pass instead, which the target installs.
 */
public final class Switchover {
    private Switchover() {}

    public static boolean awaitsDemotion(VolumeRecord volume) {
        return volume.getMove().getSwitchover() && volume.getMove().getPhase() == Phase.FINAL_COPY;
    }

    /** Advances a move whose nodes are both up. */
    static void advance(Transaction transaction, Instant now, VolumeMove state, MoveTargetCheck check) {
        ClusterState cluster = transaction.state();
        Move move = new Move(transaction, now, state);
        List<VolumeRecord> volumes = Move.records(cluster, state);
        Node target = Objects.requireNonNull(cluster.nodes().get(state.getTargetId()));
        boolean inSync = isInSync(cluster, state);
        if (state.getPhase() == Phase.WAITING) {
            VolumeGroup group = new VolumeGroups(cluster).smallest(volumes);
            String rejection = Nodes.isReady(cluster, target.getId()) ? rejection(cluster, group, target, check) : null;
            if (group.volumes().size() != volumes.size() || !hasWholeSets(volumes, state)) {
                move.end(Phase.FAILED, "a task got another pinned volume during the move; start the move again");
            } else if (rejection != null) {
                move.end(Phase.FAILED, "node " + DisplayFormat.name(target) + ": " + rejection);
            } else if (inSync
                    && volumes.stream().allMatch(volume -> isCaughtUp(volume, state))
                    && Move.mayHold(cluster, state)) {
                new Move(
                                transaction,
                                now,
                                state.toBuilder()
                                        .setAttempt(state.getAttempt() + 1)
                                        .build())
                        .hold();
            }
        } else if (!inSync || !hasWholeSets(volumes, state)) {
            move.retry("the replicas are no longer in sync");
        } else if (state.getPhase() == Phase.FINAL_COPY) {
            String error = volumes.stream()
                    .map(Replicas::pair)
                    .filter(pair -> !pair.getReleased()
                            && !pair.getPrimaryHealth().getDamaged()
                            && Replicas.primary(pair) == Replicas.Primary.WORKING)
                    .map(ReplicaPair::getPrimaryError)
                    .filter(each -> !each.isEmpty())
                    .findFirst()
                    .orElse(null);
            if (error != null) {
                move.end(Phase.FAILED, "node " + Nodes.name(cluster, state.getSourceId()) + ": " + error);
            } else if (volumes.stream().allMatch(volume -> isHandedOver(volume, state))) {
                move.completeSwitchover();
            }
        }
    }

    /** A copy is installed as a whole. */
    private static boolean hasWholeSets(List<VolumeRecord> volumes, VolumeMove move) {
        List<String> members = volumes.stream()
                .flatMap(volume -> volume.getPeriodic().getMembersList().stream())
                .toList();
        return Move.names(move).containsAll(members)
                && volumes.stream()
                        .allMatch(volume -> !volume.getPeriodic().hasSet() || members.contains(volume.getName()));
    }

    /** Returns whether little is left for the last pass. */
    private static boolean isCaughtUp(VolumeRecord volume, VolumeMove move) {
        PeriodicSetState set = PeriodicCopies.set(volume);
        CompleteCopy copy = PeriodicCopies.copy(volume);
        return Replicas.isReplicated(volume)
                || (copy.getPass() == set.getPasses()
                        && !set.getDue()
                        && !set.hasTakeover()
                        && !ProtoTimes.instant(copy.getAsOf()).isBefore(ProtoTimes.instant(move.getStartedAt())));
    }

    private static boolean isHandedOver(VolumeRecord volume, VolumeMove move) {
        PeriodicTakeover takeover = PeriodicCopies.set(volume).getTakeover();
        return Replicas.isReplicated(volume)
                ? Replicas.pair(volume).getReleased()
                : takeover.getPhase() == PeriodicTakeover.Phase.INSTALLED
                        && takeover.getMoveId().equals(move.getId());
    }

    static boolean isInSync(ClusterState state, VolumeMove move) {
        return Move.records(state, move).stream()
                .allMatch(volume -> PeriodicCopies.standbyId(volume).equals(move.getTargetId())
                        && (Replicas.isReplicated(volume)
                                ? Replicas.pair(volume).getState() == State.IN_SYNC
                                : PeriodicCopies.hasCopy(volume)));
    }

    private static @Nullable String rejection(
            ClusterState state, VolumeGroup group, Node target, MoveTargetCheck check) {
        return group.volumes().stream()
                .map(Replicas::pair)
                .filter(pair -> pair.getRejectedIdsList().contains(target.getId()))
                .map(_ -> "it failed to set up a replica; see its log, and try again in ten minutes")
                .findFirst()
                .orElseGet(() -> group.rejection(state, target, check));
    }

    /** Returns what a move waits for before it stops the tasks. */
    static String awaited(ClusterState state, VolumeMove move) {
        String target = Nodes.name(state, move.getTargetId());
        return Move.records(state, move).stream()
                .filter(volume ->
                        Replicas.isReplicated(volume) ? !Replicas.isInSync(volume) : !isCaughtUp(volume, move))
                .map(volume -> "copying "
                        + (ProtectedProjects.includes(volume)
                                ? StackLabels.title(volume.getStack())
                                : "volume " + volume.getName())
                        + " to " + target
                        + (Replicas.isReplicated(volume)
                                ? ": " + Replicas.pair(volume).getPercent() + " %"
                                : move.hasProgress() ? MoveStatus.progress(move.getProgress()) : ""))
                .findFirst()
                .orElse("waiting for " + target + " to become the standby");
    }
}
