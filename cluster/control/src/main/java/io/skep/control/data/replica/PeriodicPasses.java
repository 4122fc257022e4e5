package io.skep.control.data.replica;

import io.skep.common.text.ControlCharacters;
import io.skep.common.text.HumanDuration;
import io.skep.control.data.activity.Activities;
import io.skep.control.data.activity.Activity;
import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.SupervisedStep;
import io.skep.control.data.move.Switchover;
import io.skep.control.data.move.VolumeMover;
import io.skep.control.data.volume.Move;
import io.skep.control.data.volume.PeriodicCopies;
import io.skep.control.data.volume.RestoredVolumes;
import io.skep.control.data.volume.VolumeCopies;
import io.skep.control.deployment.update.UpdateFailover;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.wire.CompleteCopy;
import io.skep.wire.CopyLocation;
import io.skep.wire.KeptFiles;
import io.skep.wire.PeriodicPass;
import io.skep.wire.PeriodicSetState;
import io.skep.wire.PeriodicState;
import io.skep.wire.PeriodicTakeover;
import io.skep.wire.VolumeMove;
import io.skep.wire.VolumeProgress;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Starts, cancels and completes the passes of a set.
 *
 * <p>A pass may take hours, so no other operation waits for one. It is cancelled instead when one begins to replace the
 * data, and the standby asks before it commits.
 */
final class PeriodicPasses {
    /** These leave the data, at every moment, as the app could have left it. Safe updates have their own rule. */
    private static final Set<ActivityKind> HARMLESS = EnumSet.of(
            ActivityKind.BACKUP,
            ActivityKind.EXPORT,
            ActivityKind.RUN,
            ActivityKind.MOVE,
            ActivityKind.DEPLOYMENT,
            ActivityKind.SAFE_UPDATE);

    private static final int PASSES_PER_NODE_MAX = 2;

    /** A longer pass no longer counts against that limit, so that a library does not hold up the other stacks. */
    private static final Duration TURN = Duration.ofMinutes(1);

    private static final int FAILURES_PER_MOVE_MAX = 5;

    /** For each volume. A standby has fewer. */
    private static final int EMPTIED_MAX = 16;

    private PeriodicPasses() {}

    /** Returns what keeps a set from being copied, completing "waiting for", or null. */
    static @Nullable String blocker(ClusterState state, PeriodicSet set) {
        String targetId = set.shared().getTarget().getNodeId();
        for (String nodeId : List.of(set.sourceId(), targetId)) {
            if (Nodes.isLost(state, nodeId)) {
                return "node " + Nodes.name(state, nodeId) + ", which is down";
            }
        }
        String target = "node " + Nodes.name(state, targetId);
        Activities activities = new Activities(state);
        for (VolumeRecord volume : set.volumes()) {
            for (Activity activity : activities.on(volume.getName())) {
                if (!activity.waiting() && !HARMLESS.contains(activity.kind())) {
                    return activity.title();
                }
            }
            if (!UpdateFailover.allowsPass(state, volume)) {
                return "the safe update of " + StackUpdates.title(volume.getStack());
            } else if (!RestoredVolumes.awaitedNodes(state, volume).isEmpty()) {
                return "the nodes that may have newer data than the restored cluster state knows";
            } else if (volume.getPeriodic().getKeptList().stream()
                    .anyMatch(kept -> PeriodicOperations.isAwaited(kept)
                            && kept.getNodeId().equals(targetId))) {
                return target + " to save its newer files as old data";
            }
        }
        return set.isDeletingOn(targetId) ? target + " to delete its old data" : null;
    }

    /** @param isDue says whether a time has come, and otherwise wakes the loop then */
    static void advance(Transaction transaction, Instant now, PeriodicSet set, Predicate<Instant> isDue) {
        ClusterState state = transaction.state();
        PeriodicPass pass = set.pass();
        if (pass != null) {
            Duration limit = SupervisedStep.copyLimit(pass.getTotalBytes(), 0);
            if (!isValid(state, set, pass)) {
                set.edit(
                        transaction,
                        (_, next) -> next.clearPass().getSetBuilder().setDue(true));
            } else if (isDue.test(ProtoTimes.instant(pass.getProgressedAt()).plus(limit))) {
                fail(transaction, now, set, "the pass made no progress for " + HumanDuration.format(limit), true);
            }
        } else if (set.volumes().stream().anyMatch(volume -> !UpdateFailover.allowsPass(state, volume))) {
            // The copy will be of the previous version.
            set.editShared(transaction, next -> next.setDue(true));
        } else if (Nodes.isReady(state, set.sourceId())
                && Nodes.isReady(state, set.shared().getTarget().getNodeId())
                && (isLast(set) || (isDue.test(dueAt(set, now)) && hasTurn(state, set, isDue)))
                && blocker(state, set) == null) {
            begin(transaction, now, set);
        }
    }

    private static boolean isLast(PeriodicSet set) {
        return set.volumes().stream().allMatch(Switchover::awaitsDemotion);
    }

    private static boolean isValid(ClusterState state, PeriodicSet set, PeriodicPass pass) {
        return pass.getLast() == isLast(set)
                && pass.getGenerationsList().equals(set.generations())
                && !Nodes.isLost(state, pass.getRelayId())
                && blocker(state, set) == null;
    }

    private static Instant dueAt(PeriodicSet set, Instant now) {
        CompleteCopy copy = set.copy();
        VolumeMove move = set.switchover();
        Instant requested = move == null ? Instant.MIN : ProtoTimes.instant(move.getStartedAt());
        if (set.shared().getFailures() > 0) {
            return requested.isAfter(ProtoTimes.instant(set.shared().getFailedAt())) ? now : set.retryAt();
        } else if (copy == null
                || set.shared().getDue()
                || set.volumes().stream().anyMatch(PeriodicCopies::isOfEarlierData)) {
            return now;
        }
        Instant asOf = ProtoTimes.instant(copy.getAsOf());
        return requested.isAfter(asOf) ? now : asOf.plus(set.interval());
    }

    private static boolean hasTurn(ClusterState state, PeriodicSet set, Predicate<Instant> isDue) {
        return state.volumes().values().stream()
                        .filter(volume -> volume.getPeriodic().hasPass()
                                && volume.getNodeId().equals(set.sourceId()))
                        .filter(volume -> !isDue.test(ProtoTimes.instant(
                                        volume.getPeriodic().getPass().getStartedAt())
                                .plus(TURN)))
                        .count()
                < PASSES_PER_NODE_MAX;
    }

    private static void begin(Transaction transaction, Instant now, PeriodicSet set) {
        PeriodicSetState shared = set.shared();
        List<String> relays = VolumeMover.relays(
                transaction.state(), set.sourceId(), shared.getTarget().getNodeId());
        if (relays.isEmpty()) {
            return;
        }
        set.edit(transaction, (_, next) -> {
            next.getSetBuilder().setPasses(shared.getPasses() + 1).clearDue();
            if (next.getMembersCount() > 0) {
                next.getPassBuilder()
                        .setNumber(shared.getPasses() + 1)
                        .setStartedAt(ProtoTimes.timestamp(now))
                        .setProgressedAt(ProtoTimes.timestamp(now))
                        .setRelayId(relays.get(shared.getFailures() % relays.size()))
                        .addAllGenerations(set.generations())
                        .setLast(isLast(set));
            }
        });
    }

    /** Applies a report of either node, and returns whether the pass may go on. */
    static boolean report(Transaction transaction, Instant now, PeriodicSet set, VolumeReport report) {
        PeriodicPass pass = set.pass();
        // Another command of this step may have begun a restore.
        if (pass == null || !isValid(transaction.state(), set, pass)) {
            return false;
        }
        boolean fromSource = report.getNodeId().equals(set.sourceId());
        if (report.getState() == VolumeReport.State.FAILED
                && fromSource
                && report.getPeriodic().getProjectsCount() > 0) {
            addProjectData(transaction, now, set, report);
        } else if (report.getState() == VolumeReport.State.FAILED) {
            List<String> emptied = report.getPeriodic().getEmptiedList();
            if (!emptied.isEmpty()) {
                set.edit(transaction, (volume, next) -> next.setEmptied(emptied.contains(volume.getName())));
            } else if (!fromSource
                    && !report.getRetryable()
                    && !set.shared().getRejectedIdsList().contains(report.getNodeId())) {
                set.editShared(transaction, next -> next.addRejectedIds(report.getNodeId()));
            }
            fail(transaction, now, set, PeriodicOperations.error(transaction.state(), report), report.getRetryable());
        } else if (report.getState() == VolumeReport.State.SUCCEEDED) {
            if (!fromSource) {
                complete(transaction, now, set, pass, report);
            }
        } else if (!fromSource && report.getState() == VolumeReport.State.READY) {
            // The standby now commits, and the leader may never learn that it has.
            ClusterState state = transaction.state();
            set.edit(transaction, (volume, next) -> {
                if (next.hasCopy()) {
                    CopyImages.record(state, volume, next.getCopyBuilder());
                }
            });
        } else if (fromSource && report.hasProgress()) {
            progress(transaction, now, set, report.getProgress());
        }
        return true;
    }

    /** A project has got data that the set lacks. The next pass includes that. */
    private static void addProjectData(Transaction transaction, Instant now, PeriodicSet set, VolumeReport report) {
        String refusal = ProjectPasses.refusal(transaction.state(), set, report.getPeriodic());
        if (refusal == null && ProjectPasses.addData(transaction, set, report.getPeriodic())) {
            set.edit(transaction, (_, next) -> next.clearPass().getSetBuilder().setDue(true));
        } else {
            fail(
                    transaction,
                    now,
                    set,
                    refusal == null ? PeriodicOperations.error(transaction.state(), report) : refusal,
                    false);
        }
    }

    private static void progress(Transaction transaction, Instant now, PeriodicSet set, VolumeProgress progress) {
        PeriodicCopies.put(
                transaction,
                PeriodicCopies.with(
                        set.first(),
                        next -> next.getPassBuilder()
                                .setBytes(progress.getBytes())
                                .setTotalBytes(progress.getTotalBytes())
                                .setProgressedAt(ProtoTimes.timestamp(now))));
        VolumeMove move = set.switchover();
        if (move != null) {
            new Move(transaction, now, move).update(move.toBuilder().setProgress(progress));
        }
    }

    private static void fail(Transaction transaction, Instant now, PeriodicSet set, String error, boolean retryable) {
        set.recordFailure(transaction, now, error);
        VolumeMove move = set.switchover();
        if (move != null && (!retryable || set.shared().getFailures() >= FAILURES_PER_MOVE_MAX)) {
            new Move(transaction, now, move).end(VolumeMove.Phase.FAILED, error);
        } else if (move != null && isLast(set)) {
            new Move(transaction, now, move).retry(error);
        }
    }

    /** Forgets old data that has become the copy. A host path that may return to its place stays barred to tasks. */
    private static VolumeRecord withoutUsedUp(VolumeRecord volume, CopyLocation target, VolumeReport report) {
        List<KeptFiles> reported = report.getPeriodic().getKeptList().stream()
                .filter(kept -> kept.getVolume().equals(volume.getName()))
                .toList();
        boolean nothingLeft =
                reported.stream().allMatch(kept -> kept.getLocation().isEmpty());
        if (reported.isEmpty() || (!volume.getHostPath().isEmpty() && (target.getHome() || !nothingLeft))) {
            return volume;
        }
        List<KeptFiles> left = volume.getPeriodic().getKeptList().stream()
                .filter(kept -> !(nothingLeft
                        && kept.getNodeId().equals(target.getNodeId())
                        && PeriodicOperations.isInPlace(volume, kept)))
                .toList();
        return PeriodicCopies.with(
                VolumeCopies.withoutCopy(volume, target.getNodeId()),
                next -> next.clearKept().addAllKept(left));
    }

    /** Follows the former files that the standby keeps. Those that the owner has dismissed are not named again. */
    private static void updateEmptied(VolumeRecord volume, PeriodicState.Builder next, VolumeReport report) {
        Instant known = ProtoTimes.instant(PeriodicCopies.copy(volume).getAsOf());
        Map<Boolean, List<KeptFiles>> ofStandby = next.getKeptList().stream()
                .collect(Collectors.partitioningBy(
                        kept -> kept.hasEmptiedAt() && kept.getNodeId().equals(report.getNodeId())));
        next.clearKept().addAllKept(ofStandby.getOrDefault(false, List.of()));
        report.getPeriodic().getEmptiedFilesList().stream()
                .filter(kept -> kept.getVolume().equals(volume.getName())
                        && !kept.getLocation().isEmpty())
                .map(kept -> KeptFiles.newBuilder()
                        .setNodeId(report.getNodeId())
                        .setLocation(ControlCharacters.escape(kept.getLocation()))
                        .setEmptiedAt(kept.getEmptiedAt())
                        .setExpiresAt(kept.getExpiresAt())
                        .setLasting(kept.getLasting())
                        .build())
                .filter(kept -> ofStandby.getOrDefault(true, List.of()).contains(kept)
                        || ProtoTimes.instant(kept.getEmptiedAt()).isAfter(known))
                .limit(EMPTIED_MAX)
                .forEach(next::addKept);
    }

    private static void complete(
            Transaction transaction, Instant now, PeriodicSet set, PeriodicPass pass, VolumeReport report) {
        Map<String, Long> sizes = report.getPeriodic().getSizeBytesMap();
        CopyLocation target = set.shared().getTarget();
        Predicate<VolumeRecord> isFirst =
                volume -> !PeriodicCopies.copy(volume).getLocation().equals(target);

        // A whole copy takes long, and the tasks should not be stopped for all that has changed meanwhile.
        boolean due = set.shared().getDue()
                || (set.switchover() != null && set.volumes().stream().anyMatch(isFirst));
        for (VolumeRecord volume : set.volumes()) {
            List<KeptFiles.Builder> kept = PeriodicOperations.kept(volume, report);

            PeriodicCopies.put(transaction, PeriodicCopies.with(withoutUsedUp(volume, target, report), next -> {
                if (next.hasCopy()
                        && isFirst.test(volume)
                        && report.getPeriodic().getWasEmptied()) {
                    // The new standby never had the files that have vanished.
                    next.addAbandoned(next.getCopy());
                }
                updateEmptied(volume, next, report);

                next.clearPass()
                        .clearEmptied()
                        .clearEmptyAccepted()
                        .getCopyBuilder()
                        .setLocation(target)
                        .setPass(pass.getNumber())
                        .setAsOf(pass.getStartedAt())
                        .setCompletedAt(ProtoTimes.timestamp(now))
                        .setGeneration(volume.getGeneration())
                        .setSizeBytes(sizes.getOrDefault(
                                volume.getName(), PeriodicCopies.copy(volume).getSizeBytes()));
                CopyImages.record(transaction.state(), volume, next.getCopyBuilder());
                next.getSetBuilder()
                        .setDue(due)
                        .clearError()
                        .clearFailedAt()
                        .clearFailures()
                        .clearRejectedIds();
                kept.forEach(found -> PeriodicOperations.relocate(volume, next, found));
            }));
        }
        ProjectPasses.complete(transaction, set, report.getPeriodic());
        if (pass.getLast()) {
            Takeovers.begin(
                    transaction,
                    now,
                    set,
                    PeriodicTakeover.newBuilder()
                            .setMoveId(set.first().getMove().getId()));
        }
    }
}
