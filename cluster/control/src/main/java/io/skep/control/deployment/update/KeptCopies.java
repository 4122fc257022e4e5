package io.skep.control.deployment.update;

import io.skep.apitypes.stack.CopyEndCode;
import io.skep.common.volume.OldData;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeClaim;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The data that finished deployments keep on nodes: the copy from before one that took effect or was plain, and the
 * data of a failed version. What an operator's rollback sets aside has acknowledged writes, so only its owner deletes
 * that.
 */
public final class KeptCopies {
    /** In the name of a copy, between the stack and the number. */
    public static final String BEFORE = ".before-";

    private static final Duration RETENTION = Duration.ofDays(7);

    private KeptCopies() {}

    /** Returns whether a finished update has a copy: of all its volumes, or of those that no restore has used. */
    public static boolean exists(StackUpdate update) {
        return update.hasFinishedAt()
                && works(update, Copy.COMPLETE).findAny().isPresent()
                && update.getNodesList().stream()
                        .allMatch(work -> work.getCopy() == Copy.COMPLETE || work.getCopy() == Copy.RESTORED);
    }

    /** Returns the name of the copy from before a deployment, in the syntax of a volume's name. */
    public static String name(StackUpdate update) {
        return update.getStack().replaceAll("[^a-zA-Z0-9_.-]", ".") + BEFORE + update.getNumber();
    }

    /** Returns the name of the volume with the data that an update's restore took from another. */
    public static String keptName(StackUpdate update, String volume) {
        return OldData.volumeName(volume, update.getKeptSuffix());
    }

    public static Instant expiry(StackUpdate update) {
        return ProtoTimes.instant(update.getFinishedAt()).plus(RETENTION);
    }

    /** Returns the names of the volumes whose copies are in a state. */
    public static List<String> volumes(StackUpdate update, Copy copy) {
        return works(update, copy)
                .flatMap(work -> work.getVolumesList().stream())
                .map(VolumeClaim::getName)
                .toList();
    }

    /** Returns the size of a copy, or -1 if an earlier release took it. */
    public static long bytes(StackUpdate update) {
        return works(update, Copy.COMPLETE).allMatch(NodeWork::hasBytes)
                ? works(update, Copy.COMPLETE).mapToLong(NodeWork::getBytes).sum()
                : -1;
    }

    /** Returns whether the volumes of a copy are still the ones that it was taken from. */
    public static boolean isRestorable(ClusterState state, StackUpdate update) {
        return exists(update)
                && works(update, Copy.COMPLETE)
                        .allMatch(work -> work.getVolumesList().stream().allMatch(claim -> {
                            var volume = state.volumes().get(claim.getName());
                            return volume != null && UpdatePlan.isSame(volume, work, claim);
                        }));
    }

    /** Returns the nodes' parts of a failed version's data that the leader can and may delete. */
    public static List<NodeWork> failedData(ClusterState state, StackUpdate update) {
        return update.getPhase() != Phase.ROLLED_BACK
                ? List.of()
                : works(update, Copy.RESTORED)
                        .filter(work -> state.nodes().get(work.getNodeId()) != null
                                && work.getVolumesList().stream()
                                        .map(claim -> keptName(update, claim.getName()))
                                        .allMatch(name -> state.volumes().get(name) == null
                                                && state.dataRecords().get(name) == null))
                        .toList();
    }

    /** Returns whether an unfinished rollback is about to restore a deployment's copy or specs. */
    static boolean isInUse(ClusterState state, StackUpdate update) {
        StackUpdate active = StackUpdates.active(state, update.getStack());
        return active != null && active.getUndoes().equals(update.getId());
    }

    /** Decides which data an update keeps as it finishes, and records what a restore has left undone. */
    static void settle(Transaction transaction, StackUpdate.Builder next) {
        StackUpdate update = next.build();
        StackHistory history = new StackHistory(transaction.state(), update.getStack());
        List<String> remaining = volumes(update, Copy.COMPLETE);
        if (!update.getKeptSuffix().isEmpty() && !remaining.isEmpty()) {
            List<String> restored = volumes(update, Copy.RESTORED);
            StackUpdate holder = Objects.requireNonNullElse(
                    transaction.state().stackUpdates().get(update.getUndoes()), update);
            next.addNotes((restored.isEmpty() ? "" : "restored: " + String.join(", ", restored) + "; ")
                    + "the restore of " + String.join(", ", remaining) + " did not finish, and \""
                    + history.undoCommand(holder, true) + "\" completes it");
        }
        if (StackHistory.isRollback(update)) {
            // The copies belong to the update that it undoes.
            giveBack(transaction, update);
            next.clearNodes()
                    .clearVolumes()
                    .addAllVolumes(update.getVolumesList().stream()
                            .filter(name -> !update.getUnrestoredVolumesList().contains(name))
                            .toList());
            if (update.getPhase() == Phase.SUCCEEDED && update.getUnrestoredVolumesCount() > 0) {
                next.addNotes("not restored: " + String.join(", ", update.getUnrestoredVolumesList())
                        + "; an earlier, abandoned restore used that copy, and what was written since then stays");
            }
            if (update.getPhase() == Phase.SUCCEEDED) {
                next.addAllUnrestoredVolumes(update.getUncopiedList());
            }
        } else if (update.getPhase() != Phase.ROLLED_BACK && !(StackHistory.tookEffect(update) && exists(update))) {
            discardCopies(next);
        }
    }

    /** Handles the request to delete a copy. */
    static String delete(Transaction transaction, String stack, long number) {
        ClusterState state = transaction.state();
        StackUpdate update = new StackHistory(state, stack)
                .entry(number)
                .filter(KeptCopies::exists)
                .orElseThrow(() -> new CommandException(
                        Code.NOT_FOUND, StackUpdates.title(stack) + " has no copy from before deployment " + number));
        if (isInUse(state, update)) {
            throw new CommandException(
                    Code.ALREADY_EXISTS, "copy " + name(update) + " is being restored; wait for the rollback");
        }
        discard(transaction, update, CopyEndCode.DELETED.stored("on request"));
        return update.getId();
    }

    /**
     * Tells the nodes to delete the copy or the failed data of a finished deployment.
     *
     * @param end from {@link CopyEndCode#stored}
     */
    static void discard(Transaction transaction, StackUpdate update, String end) {
        StackUpdate.Builder next = update.toBuilder();
        if (update.getPhase() == Phase.ROLLED_BACK && !exists(update)) {
            List<NodeWork> failed = failedData(transaction.state(), update);
            next.getNodesBuilderList().stream()
                    .filter(work -> failed.contains(work.build()))
                    .forEach(work -> work.setCopy(Copy.DISCARDING));
        } else {
            discardCopies(next).setCopyEnd(end);
        }
        transaction.put(Kind.STACK_UPDATE, next.build());
    }

    /** Tells the nodes to delete their copies, complete or not. */
    static StackUpdate.Builder discardCopies(StackUpdate.Builder update) {
        List<NodeWork> copies = update.getNodesList().stream()
                .filter(work -> work.getVolumesCount() > 0 && work.getCopy() != Copy.RESTORED)
                .map(work ->
                        work.toBuilder().clearImages().setCopy(Copy.DISCARDING).build())
                .toList();
        return update.clearNodes().addAllNodes(copies);
    }

    /** Marks a copy as used before a rollback restores it, so that no leader offers it twice. */
    static void take(Transaction transaction, StackUpdate undone, StackUpdate rollback) {
        StackUpdate.Builder next =
                undone.toBuilder().setCopyEnd(CopyEndCode.RESTORED.stored("by deployment " + rollback.getNumber()));
        next.getNodesBuilderList().forEach(work -> work.setCopy(Copy.RESTORED));
        transaction.put(Kind.STACK_UPDATE, next.build());
    }

    /** Returns the parts of a copy that an abandoned rollback has not restored. */
    private static void giveBack(Transaction transaction, StackUpdate rollback) {
        StackUpdate undone = transaction.state().stackUpdates().get(rollback.getUndoes());
        List<String> remaining = volumes(rollback, Copy.COMPLETE);
        if (undone != null && !rollback.getKeptSuffix().isEmpty() && !remaining.isEmpty()) {
            StackUpdate.Builder next = undone.toBuilder()
                    .clearCopyEnd()
                    .clearNodes()
                    .addAllNodes(without(undone.getNodesList(), remaining));
            // Only the rollback's record has followed a failover.
            works(rollback, Copy.COMPLETE)
                    .forEach(work -> next.addNodes(undone.getNodesList().stream()
                            .filter(taken -> taken.getNodeId().equals(work.getNodeId()))
                            .findFirst()
                            .orElse(NodeWork.getDefaultInstance())
                            .toBuilder()
                            .setNodeId(work.getNodeId())
                            .clearVolumes()
                            .addAllVolumes(work.getVolumesList())
                            .setCopy(Copy.COMPLETE)));
            transaction.put(Kind.STACK_UPDATE, next.build());
        }
    }

    static Stream<NodeWork> works(StackUpdate update, Copy copy) {
        return update.getNodesList().stream().filter(work -> work.getCopy() == copy);
    }

    /** Returns the work that is left without some volumes. */
    static List<NodeWork> without(List<NodeWork> works, List<String> volumes) {
        return works.stream()
                .map(work -> work.toBuilder()
                        .clearVolumes()
                        .addAllVolumes(work.getVolumesList().stream()
                                .filter(claim -> !volumes.contains(claim.getName()))
                                .toList())
                        .build())
                .filter(work -> work.getVolumesCount() > 0)
                .toList();
    }
}
