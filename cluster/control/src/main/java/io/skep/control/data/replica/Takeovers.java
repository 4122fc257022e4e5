package io.skep.control.data.replica;

import io.skep.control.data.DataUsers;
import io.skep.control.data.activity.Holds;
import io.skep.control.data.move.Switchover;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.KeptFiles;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.PeriodicTakeover;
import io.skep.wire.PeriodicTakeover.Phase;
import io.skep.wire.StaleCopy;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Instant;
import java.util.function.Predicate;

/**
 * The steps by which a periodic copy becomes the data. {@link Failover} or the move then changes the owner.
 *
 * <p>Until the installation is ordered, a takeover can be given up at no cost. Afterwards it is given up only for a
 * source that works, because the copy is used up.
 */
final class Takeovers {
    private Takeovers() {}

    static void begin(Transaction transaction, Instant now, PeriodicSet set, PeriodicTakeover.Builder takeover) {
        boolean stopped = !takeover.getMoveId().isEmpty()
                || !(takeover.getSourceUp() || set.shared().getLeased());
        takeover.setPhase(stopped ? Phase.FENCED : Phase.FENCING).setSince(ProtoTimes.timestamp(now));
        set.edit(transaction, (_, next) -> next.clearPass());
        set.editLease(
                transaction, next -> next.setTakeover(takeover).clearError().clearFailures());
        if (takeover.getSourceUp()) {
            for (VolumeRecord volume : set.in(transaction.state()).volumes()) {
                transaction.put(Kind.VOLUME, Holds.place(volume, set.shared().getId(), "it is failing over", now));
            }
        }
    }

    /** Applies the guard's report that the source's lease has ended. */
    static void fenced(Transaction transaction, PeriodicSet set) {
        if (set.shared().getLeased() && set.shared().getTakeover().getPhase() == Phase.FENCING) {
            enter(transaction, set, Phase.FENCED);
        }
    }

    static void enter(Transaction transaction, PeriodicSet set, Phase phase) {
        set.editShared(transaction, next -> next.getTakeoverBuilder().setPhase(phase));
    }

    /** Repeats a failed installation at once, now that the owner has asked for the failover. */
    static void request(Transaction transaction, PeriodicSet set) {
        PeriodicTakeover takeover = set.shared().getTakeover();
        if (!takeover.getRequested() && takeover.getMoveId().isEmpty() && !takeover.getSourceUp()) {
            // An attempt that is under way has the former order. The new epoch replaces it.
            boolean repeat = takeover.getPhase() == Phase.INSTALLING;
            set.editShared(
                    transaction,
                    next -> next.setEpoch(next.getEpoch() + (repeat ? 1 : 0))
                            .getTakeoverBuilder()
                            .setRequested(true)
                            .setAttempt(set.shared().getFailures()));
        }
    }

    /** Applies the standby's report on the installation. */
    static void report(Transaction transaction, Instant now, PeriodicSet set, VolumeReport report) {
        if (report.getState() == VolumeReport.State.FAILED) {
            set.recordFailure(transaction, now, PeriodicOperations.error(transaction.state(), report));
        } else if (report.getState() == VolumeReport.State.SUCCEEDED) {
            set.edit(transaction, (volume, next) -> {
                next.getSetBuilder()
                        .clearError()
                        .clearFailures()
                        .getTakeoverBuilder()
                        .setPhase(Phase.INSTALLED)
                        .setCopyChanges(PeriodicOperations.copyChanges(report));
                for (KeptFiles.Builder kept : PeriodicOperations.kept(volume, report)) {
                    if (!PeriodicOperations.relocate(volume, next, kept)) {
                        next.addKept(kept);
                    }
                }
            });
        }
    }

    /** Takes the steps that depend only on the set and its two nodes. */
    static void advance(Transaction transaction, Instant now, PeriodicSet set, Predicate<Instant> isDue) {
        ClusterState state = transaction.state();
        PeriodicSetState shared = set.shared();
        PeriodicTakeover takeover = shared.getTakeover();
        boolean returned = hasSourceReturned(state, set);
        if (set.copy() == null) {
            giveUp(transaction, now, set, "its standby was removed from the swarm");
        } else if (!takeover.getMoveId().isEmpty()) {
            advanceMove(transaction, now, set);
        } else if (!PeriodicCopies.isInstalling(set.first())) {
            if (returned) {
                giveUp(transaction, now, set, "");
            } else if (takeover.getSourceUp() && DataUsers.haveStopped(state, set.names(), set.sourceId())) {
                enter(transaction, set, Phase.FENCED);
            } else if (takeover.getSourceUp() && !shared.getLeased() && Nodes.isLost(state, set.sourceId())) {
                giveUp(transaction, now, set, "its node went down before its tasks had stopped");
            }
        } else if (returned
                && (shared.getFailures() > 0 || Nodes.isLost(state, PeriodicCopies.standbyId(set.first())))) {
            giveUp(transaction, now, set, shared.getError());
        } else if (shared.getFailures() > takeover.getAttempt() && isDue.test(set.retryAt())) {
            set.editShared(transaction, next -> next.getTakeoverBuilder().setAttempt(shared.getFailures()));
        }
    }

    static boolean hasSourceReturned(ClusterState state, PeriodicSet set) {
        return Nodes.isReady(state, set.sourceId())
                && !set.shared().getTakeover().getSourceUp();
    }

    private static void advanceMove(Transaction transaction, Instant now, PeriodicSet set) {
        ClusterState state = transaction.state();
        VolumeMove move = set.first().getMove();
        boolean installing = PeriodicCopies.isInstalling(set.first());
        if (!Switchover.awaitsDemotion(set.first())
                || !move.getId().equals(set.shared().getTakeover().getMoveId())) {
            if (!installing || Nodes.isReady(state, set.sourceId())) {
                giveUp(transaction, now, set, "");
            } else if (Nodes.isLost(state, set.sourceId())) {
                // The tasks had stopped before the last pass, so this failover loses nothing.
                set.editShared(
                        transaction,
                        next -> next.getTakeoverBuilder().clearMoveId().setRequested(true));
            }
        } else if (set.shared().getFailures() > 0) {
            new Move(transaction, now, move)
                    .end(VolumeMove.Phase.FAILED, set.shared().getError());
        } else if (!installing
                && Move.records(state, move).stream()
                        .filter(Replicas::isReplicated)
                        .allMatch(volume -> Replicas.pair(volume).getReleased())) {
            enter(transaction, set, Phase.INSTALLING);
        }
    }

    /** Leaves the data with the source. */
    static void giveUp(Transaction transaction, Instant now, PeriodicSet set, String error) {
        boolean moving = !set.shared().getTakeover().getMoveId().isEmpty();
        for (VolumeRecord volume : set.volumes()) {
            VolumeRecord next = Holds.release(volume, set.shared().getId());
            PeriodicCopies.put(
                    transaction,
                    PeriodicCopies.isInstalling(volume) && PeriodicCopies.hasCopy(volume)
                            ? usedUp(next, moving, now)
                            : next);
        }
        set.editLease(
                transaction,
                next -> next.clearTakeover().clearFailures().setError(error).setDue(true));
    }

    /** Part of the copy may be in place. Unless the source has just been read, the rest is kept too. */
    private static VolumeRecord usedUp(VolumeRecord volume, boolean sourceIsSound, Instant now) {
        String standbyId = PeriodicCopies.standbyId(volume);
        VolumeRecord marked = VolumeCopies.withoutCopy(volume, standbyId).toBuilder()
                .addStaleCopies(StaleCopy.newBuilder()
                        .setNodeId(standbyId)
                        .setGeneration(volume.getGeneration())
                        .setSince(ProtoTimes.timestamp(now)))
                .build();
        return PeriodicCopies.with(marked, next -> {
            if (!sourceIsSound) {
                next.addAbandoned(next.getCopy());
            }
            next.clearCopy().getSetBuilder().clearTarget();
        });
    }
}
