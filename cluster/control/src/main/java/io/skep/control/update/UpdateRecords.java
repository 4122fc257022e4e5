package io.skep.control.update;

import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.notification.NotificationOutbox;
import io.skep.control.rotation.SpecVersions;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.ScheduleStatus;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/** Writes the phases and the end of updates, and bounds what finished ones keep. */
public final class UpdateRecords {
    private static final int HISTORY_MAX = 10;
    private static final Duration COPY_RETENTION = Duration.ofDays(7);
    private static final Duration HISTORY_RETENTION = Duration.ofDays(90);

    private UpdateRecords() {}

    /** Ends the updates in a state from a backup. They may have succeeded since, so their copies must not return. */
    public static void abandonAll(Transaction transaction, Instant now) {
        for (StackUpdate update : transaction.state().stackUpdates().values()) {
            if (!update.hasFinishedAt()) {
                finish(
                        transaction,
                        now,
                        update.toBuilder().clearNodes().setError("the cluster state was restored from a backup"),
                        Phase.ABANDONED);
            }
        }
    }

    static StackUpdate enter(Transaction transaction, Instant now, StackUpdate.Builder update, Phase phase) {
        return transaction.put(
                Kind.STACK_UPDATE,
                update.setPhase(phase).setSince(ProtoTimes.timestamp(now)).build());
    }

    /** Turns back from any phase up to STARTING. */
    static void fail(Transaction transaction, Instant now, StackUpdate.Builder update, String error) {
        update.setError(error);
        if (update.getAppliedCount() > 0) {
            enter(transaction, now, update, Phase.REVERTING);
        } else if (StackUpdates.isIsolated(update.build())) {
            enter(transaction, now, update, Phase.RESTARTING);
        } else {
            finish(transaction, now, update, Phase.ABORTED);
        }
    }

    /** Opens the stack, releases its volumes and reports the outcome, all in one transaction. */
    static void finish(Transaction transaction, Instant now, StackUpdate.Builder update, Phase outcome) {
        for (String name : update.getVolumesList()) {
            VolumeRecord volume = transaction.state().volumes().get(name);
            if (volume != null) {
                transaction.put(
                        Kind.VOLUME, volume.toBuilder().clearUpdatingStack().build());
            }
        }
        boolean undoes = !update.getUndoes().isEmpty();
        boolean newVersionStays = outcome == Phase.ABANDONED
                || outcome == Phase.FAILED
                || outcome == Phase.SUPERSEDED
                || (outcome == Phase.SUCCEEDED) != undoes;
        if (!newVersionStays) {
            update.getPreviousList().forEach(service -> SpecVersions.makeCurrent(transaction, service.getSpec()));
        }
        update.setFinishedAt(ProtoTimes.timestamp(now))
                .clearSurvey()
                .getRequestBuilder()
                .clearServices();
        if (undoes) {
            // The copies belong to the update that it undoes.
            update.clearNodes().clearPrevious();
        } else if (newVersionStays && StackUpdates.hasCopies(update.build())) {
            StackUpdates.history(transaction.state(), update.getStack()).stream()
                    .filter(StackUpdates::hasCopies)
                    .forEach(earlier -> transaction.put(
                            Kind.STACK_UPDATE, discard(earlier.toBuilder()).build()));
        } else if (!update.getRequest().getPlain()
                && (outcome != Phase.ABANDONED || update.getKeptSuffix().isEmpty())) {
            discard(update);
        }
        StackUpdate finished = enter(transaction, now, update, outcome);
        List<StackUpdate> history = StackUpdates.history(transaction.state(), update.getStack());
        history.stream()
                .filter(each -> !StackUpdates.hasCopies(each))
                .limit(Math.max(0, history.size() - HISTORY_MAX))
                .forEach(old -> transaction.remove(Kind.STACK_UPDATE, old.getId()));
        announce(transaction, now, finished);
    }

    private static void announce(Transaction transaction, Instant now, StackUpdate update) {
        boolean succeeded = update.getPhase() == Phase.SUCCEEDED;
        // The terminal that follows a plain deployment shows its failure, and findings report a version that stays.
        boolean unnoticed = !update.getRequest().getPlain()
                || (update.getRequest().getDetached() && update.getPhase() == Phase.ROLLED_BACK);
        if (succeeded ? update.getRequest().getAnnounce() : unnoticed && !update.getCancelled()) {
            ClusterState state = transaction.state();
            NotificationOutbox.post(
                    transaction,
                    now,
                    update.getStack(),
                    UpdateText.status(update),
                    UpdateText.details(state, update),
                    succeeded ? "" : UpdateText.fix(state, update));
        }
    }

    /** Tells the nodes to delete their copies. */
    private static StackUpdate.Builder discard(StackUpdate.Builder update) {
        List<NodeWork> copies = update.getNodesList().stream()
                .filter(work -> work.getVolumesCount() > 0 && work.getCopy() != Copy.RESTORED)
                .map(work ->
                        work.toBuilder().clearImages().setCopy(Copy.DISCARDING).build())
                .toList();
        return update.clearPrevious().clearNodes().addAllNodes(copies);
    }

    /** Returns when a finished update loses its copies, or is removed if it has none. */
    static Instant expiry(StackUpdate update) {
        return ProtoTimes.instant(update.getFinishedAt()).plus(keepsData(update) ? COPY_RETENTION : HISTORY_RETENTION);
    }

    static void expire(Transaction transaction, StackUpdate update) {
        if (keepsData(update)) {
            transaction.put(Kind.STACK_UPDATE, discard(update.toBuilder()).build());
        } else {
            transaction.remove(Kind.STACK_UPDATE, update.getId());
        }
    }

    private static boolean keepsData(StackUpdate update) {
        return update.getNodesList().stream().anyMatch(work -> work.getCopy() == Copy.COMPLETE);
    }

    static boolean isLost(ClusterState state, NodeWork work) {
        Node node = state.nodes().get(work.getNodeId());
        return node == null || node.getStatus().getState() == NodeStatus.State.DOWN;
    }

    /** Returns what is needed to restore the present services of a stack. */
    static List<Service> snapshot(ClusterState state, String stack) {
        return StackUpdates.services(state, stack).stream()
                .map(service -> {
                    Service.Builder kept =
                            Service.newBuilder().setSpec(service.getSpec()).setOrdered(service.getOrdered());
                    return (service.hasSchedule() ? kept.setSchedule(ScheduleStatus.getDefaultInstance()) : kept)
                            .build();
                })
                .toList();
    }
}
