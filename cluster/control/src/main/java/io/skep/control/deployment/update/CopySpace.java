package io.skep.control.deployment.update;

import io.skep.apitypes.stack.CopyEndCode;
import io.skep.common.text.ByteSizes;
import io.skep.control.access.CallerPermissions;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Frees space on one node's disk, a copy at a time: first the data of failed versions, then the oldest copy of any
 * stack. The leader decides, so that no record offers a copy that is gone.
 */
final class CopySpace {
    private final ClusterState state;
    private final String nodeId;

    CopySpace(ClusterState state, String nodeId) {
        this.state = state;
        this.nodeId = nodeId;
    }

    /**
     * Frees space for an update whose nodes lack it, and lets them try again.
     *
     * @return whether the update has to wait for that; if not, any error of its nodes stands
     */
    static boolean makeRoom(Transaction transaction, StackUpdate.Builder update) {
        ClusterState state = transaction.state();
        StackUpdate before = update.build();
        List<NodeWork.Builder> failed = update.getNodesBuilderList().stream()
                .filter(work -> !work.getError().isEmpty())
                .toList();
        if (failed.isEmpty()
                || failed.stream().anyMatch(work -> missingBytes(work) == 0)
                || before.getNodesList().stream()
                        .anyMatch(work -> !work.getOptional() && UpdateRecords.isLost(state, work))) {
            return false;
        }
        // Here the time of a retry only marks that the node has been told to delete something.
        boolean waits = false;
        for (NodeWork.Builder work : failed) {
            CopySpace space = new CopySpace(state, work.getNodeId());
            if (space.isDeleting()) {
                work.setRetryAt(before.getSince());
                waits = true;
            } else if (work.hasRetryAt()) {
                work.clearRetryAt().clearError().setAttempt(work.getAttempt() + 1);
                waits = true;
            } else if (!space.canFit(work.build())) {
                space.explain(update);
                return false;
            }
        }
        // No copy is given up for an update that another node may yet refuse.
        if (!waits && before.getNodesList().stream().noneMatch(work -> isWorking(state, work))) {
            NodeWork.Builder work = failed.getFirst().setRetryAt(before.getSince());
            new CopySpace(state, work.getNodeId()).evictFor(transaction, update, work.build());
        }
        if (!update.build().equals(before)) {
            transaction.put(Kind.STACK_UPDATE, update.build());
        }
        return true;
    }

    /** The kernel's error has no size, so at least one byte was missing. */
    private static long missingBytes(StackUpdate.NodeWorkOrBuilder work) {
        if (work.getErrorHash() == work.getError().hashCode()) {
            return work.getMissingBytes();
        }
        return work.getError().contains("No space left on device") ? 1 : 0;
    }

    private static boolean isWorking(ClusterState state, NodeWork work) {
        return work.getError().isEmpty()
                && !UpdateRecords.isLost(state, work)
                && (work.getImagesCount() > 0 || work.getCopy() == Copy.NONE);
    }

    /** Deletes one copy from a disk that is full. Each stack keeps its last, which may be needed to undo the cause. */
    void relieve(Transaction transaction) {
        List<StackUpdate> candidates = candidates(true);
        if (!candidates.isEmpty() && !isDeleting()) {
            KeptCopies.discard(
                    transaction,
                    candidates.getFirst(),
                    CopyEndCode.EVICTED.stored("when the disk of " + node() + " was full"));
        }
    }

    private boolean isDeleting() {
        return state.stackUpdates().values().stream().anyMatch(update -> has(update, Copy.DISCARDING));
    }

    /** The size of failed data, and of a copy that an earlier release took, is unknown, so it may be enough. */
    private boolean canFit(NodeWork work) {
        long missing = missingBytes(work);
        return candidates(work).stream()
                        .mapToLong(update -> bytes(update) < 0 ? missing : bytes(update))
                        .sum()
                >= missing;
    }

    private void evictFor(Transaction transaction, StackUpdate.Builder update, NodeWork work) {
        StackUpdate oldest = candidates(work).getFirst();
        boolean own = oldest.getStack().equals(update.getStack());
        boolean named = own || !CallerPermissions.access(state).getEnabled();
        String what = !named
                ? "a copy of another stack"
                : !KeptCopies.exists(oldest)
                        ? "the data of failed deployment " + oldest.getNumber()
                                + (own ? "" : " of " + StackUpdates.title(oldest.getStack()))
                        : "the oldest copy, " + KeptCopies.name(oldest)
                                + (bytes(oldest) < 0 ? "," : " (" + ByteSizes.format(bytes(oldest)) + "),");
        update.addNotes("to free space on " + node() + ", " + what + " is no longer kept");
        KeptCopies.discard(
                transaction,
                oldest,
                CopyEndCode.EVICTED.stored(
                        "to " + (own ? "deployment " + update.getNumber() : "another stack") + " on " + node()));
    }

    private void explain(StackUpdate.Builder update) {
        StackHistory history = new StackHistory(state, update.getStack());
        if (history.last(each -> !each.getKeptSuffix().isEmpty() || KeptCopies.exists(each))
                .isPresent()) {
            update.addNotes("the copies that may be deleted do not free enough space on " + node() + "; \""
                    + history.command() + "\" lists what is kept");
        }
    }

    /** An image's size is unknown, so a pull must not cost a stack its last copy. */
    private List<StackUpdate> candidates(NodeWork work) {
        return candidates(work.getImagesCount() > 0);
    }

    /** Returns the deployments whose data may be deleted, in that order. */
    private List<StackUpdate> candidates(boolean keepLast) {
        List<StackUpdate> candidates = new ArrayList<>();
        Map<String, List<StackUpdate>> copies = state.stackUpdates().values().stream()
                .filter(update -> KeptCopies.exists(update) && has(update, Copy.COMPLETE))
                .sorted(Comparator.comparingLong(StackUpdate::getNumber))
                .collect(Collectors.groupingBy(StackUpdate::getStack));
        copies.values().forEach(all -> candidates.addAll(keepLast ? all.subList(0, all.size() - 1) : all));
        state.stackUpdates().values().stream()
                .filter(update -> KeptCopies.failedData(state, update).stream().anyMatch(this::isHere))
                .forEach(candidates::add);
        candidates.removeIf(update -> KeptCopies.isInUse(state, update));
        // Within a stack the number decides, even if the clock has been set back.
        candidates.sort(Comparator.comparing(KeptCopies::exists)
                .thenComparing(update -> copies.getOrDefault(update.getStack(), List.of()).stream()
                        .filter(earlier -> earlier.getNumber() < update.getNumber())
                        .map(KeptCopies::expiry)
                        .reduce(KeptCopies.expiry(update), (one, other) -> one.isAfter(other) ? one : other))
                .thenComparingLong(StackUpdate::getNumber)
                .thenComparing(StackUpdate::getStack));
        return candidates;
    }

    /** Returns the size of a copy on this node, or -1. */
    private long bytes(StackUpdate update) {
        return KeptCopies.works(update, Copy.COMPLETE)
                .filter(work -> isHere(work) && work.hasBytes())
                .mapToLong(NodeWork::getBytes)
                .findFirst()
                .orElse(-1);
    }

    private boolean has(StackUpdate update, Copy copy) {
        return KeptCopies.works(update, copy).anyMatch(this::isHere);
    }

    private boolean isHere(NodeWork work) {
        return work.getNodeId().equals(nodeId);
    }

    private String node() {
        return "node " + Nodes.name(state, nodeId);
    }
}
