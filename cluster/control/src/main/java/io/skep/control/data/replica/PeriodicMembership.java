package io.skep.control.data.replica;

import io.skep.control.data.activity.Holds;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.IdSource;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.PeriodicState;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;

/** Keeps the recorded sets in line with the volumes that want periodic copies, and with the nodes that exist. */
final class PeriodicMembership {
    private PeriodicMembership() {}

    /** Takes a volume out of a set that it no longer belongs to, and forgets what was on removed nodes. */
    static void tidy(Transaction transaction, VolumeRecord stored, Predicate<Instant> isDue) {
        ClusterState state = transaction.state();
        VolumeRecord volume = HomeSuccession.follow(state, stored);
        PeriodicSetState set = PeriodicCopies.set(volume);
        boolean departed = volume.getPeriodic().hasSet() && !set.getSourceId().equals(volume.getNodeId());
        PeriodicCopies.put(
                transaction, PeriodicCopies.with(departed ? Holds.release(volume, set.getId()) : volume, next -> {
                    if (volume.getReplication().getRemoving()) {
                        next.clearCopy()
                                .clearAbandoned()
                                .clearKept()
                                .clearHomeId()
                                .clearHome();
                    } else if (next.hasCopy()
                            && (departed ? !wasMoved(volume) : next.getEmptied() && !PeriodicCopies.isActive(volume))) {
                        next.addAbandoned(next.getCopy()).clearCopy();
                    } else if (!PeriodicCopies.isActive(volume)) {
                        keepUntilInSync(state, volume, next);
                        next.clearCopy();
                    }
                    if (departed || !PeriodicCopies.isActive(volume)) {
                        next.clearSet()
                                .clearMembers()
                                .clearPass()
                                .clearEmptied()
                                .clearEmptyAccepted()
                                .clearCopyChanges();
                    }
                    forgetNodes(state, volume, next);
                    if (next.getRetiredCount() == 0
                            && next.getKeptList().stream().noneMatch(PeriodicOperations::isAwaited)) {
                        next.clearRetryAt().clearRetries();
                    } else if (next.hasRetryAt() && isDue.test(ProtoTimes.instant(next.getRetryAt()))) {
                        next.clearRetryAt().setRetries(next.getRetries() + 1);
                    }
                }));
    }

    /**
     * Keeps the copy of a volume that has become replicated until its standby is in sync. That is not done if other
     * data stays in the set, because all of that would need a new copy.
     */
    private static void keepUntilInSync(ClusterState state, VolumeRecord volume, PeriodicState.Builder next) {
        if (!Replicas.isReplicated(volume)) {
            return;
        }
        if (Replicas.isInSync(volume)) {
            next.clearAbandoned()
                    .addAllAbandoned(volume.getPeriodic().getAbandonedList().stream()
                            .filter(copy -> !PeriodicCopies.awaitsReplica(volume, copy))
                            .toList());
        } else if (next.hasCopy()
                && PeriodicSet.recorded(state, volume).volumes().stream()
                        .allMatch(member -> member.getReplication().getWanted())) {
            next.addAbandoned(next.getCopy().toBuilder().setGeneration(volume.getGeneration()));
        }
    }

    /** Unlike a release, an adoption or a restore, a move continues the data that the copy is of. */
    private static boolean wasMoved(VolumeRecord volume) {
        VolumeMove move = volume.getMove();
        return move.getPhase() == VolumeMove.Phase.COMPLETED
                && move.getTargetId().equals(volume.getNodeId())
                && !ProtoTimes.instant(move.getSince())
                        .isBefore(ProtoTimes.instant(PeriodicCopies.copy(volume).getAsOf()));
    }

    private static void forgetNodes(ClusterState state, VolumeRecord volume, PeriodicState.Builder next) {
        Predicate<String> exists = id -> state.nodes().get(id) != null;
        Predicate<String> isOther = exists.and(id -> !id.equals(volume.getNodeId()));
        PeriodicState before = next.build();
        next.clearRetired().clearAbandoned().clearKept();
        before.getRetiredList().stream()
                .filter(location -> exists.test(location.getNodeId()))
                .forEach(next::addRetired);
        before.getAbandonedList().stream()
                .filter(copy -> exists.test(copy.getLocation().getNodeId()))
                .forEach(next::addAbandoned);
        // Live data must never be named as old files.
        before.getKeptList().stream()
                .filter(kept -> (PeriodicOperations.isAwaited(kept) || PeriodicOperations.isInPlace(volume, kept)
                                ? isOther
                                : exists)
                        .test(kept.getNodeId()))
                .forEach(next::addKept);
        if (before.getHomeId().equals(volume.getNodeId())) {
            next.clearHome();
        }
        if (!isOther.test(before.getHomeId())) {
            next.clearHomeId();
        }
        if (!isOther.test(before.getCopy().getLocation().getNodeId())) {
            next.clearCopy();
        }
        if (before.hasSet() && !exists.test(before.getSet().getTarget().getNodeId())) {
            next.getSetBuilder().clearTarget();
        }
    }

    /** Records these volumes as one set. It continues the set of the largest copy, unless that has been split. */
    static void form(Transaction transaction, Instant now, PeriodicSet set, IdSource ids) {
        ClusterState state = transaction.state();
        List<String> names = set.names();
        if (!set.first().getPeriodic().getMembersList().equals(names)
                || !set.volumes().stream().map(PeriodicCopies::set).allMatch(set.shared()::equals)) {
            PeriodicSetState shared = continued(state, now, set, ids);
            set.edit(transaction, (volume, next) -> {
                next.setSet(shared).clearMembers().clearPass();
                if (volume.getName().equals(names.getFirst())) {
                    next.addAllMembers(names);
                }
            });
        }
        set.editShared(transaction, next -> {
            if (Nodes.isReady(state, set.sourceId())) {
                next.clearLostAt();
            } else if (Nodes.isLost(state, set.sourceId()) && !next.hasLostAt()) {
                next.setLostAt(ProtoTimes.timestamp(now));
            }
        });
    }

    private static PeriodicSetState continued(ClusterState state, Instant now, PeriodicSet set, IdSource ids) {
        PeriodicSetState.Builder next = set.volumes().stream()
                .filter(volume -> volume.getPeriodic().hasSet())
                .max(Comparator.comparingLong(
                        volume -> PeriodicCopies.copy(volume).getSizeBytes()))
                .filter(volume -> set.names()
                        .containsAll(PeriodicSet.recorded(state, volume).names()))
                .map(volume -> PeriodicCopies.set(volume).toBuilder())
                .orElseGet(
                        () -> PeriodicSetState.newBuilder().setId(ids.nextId()).setSourceId(set.sourceId()));
        for (VolumeRecord volume : set.volumes()) {
            if (!PeriodicCopies.set(volume).getId().equals(next.getId())) {
                // The source's promise did not cover this volume's writers.
                next.clearLeased();
                if (PeriodicCopies.hasCopy(volume)) {
                    // Its copy may have later passes than the record knows, but not one per second.
                    next.setPasses(Math.max(next.getPasses(), now.getEpochSecond()));
                }
            }
        }
        return next.setEpoch(next.getEpoch() + 1).setDue(true).build();
    }
}
