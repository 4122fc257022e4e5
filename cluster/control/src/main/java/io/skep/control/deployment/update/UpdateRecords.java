package io.skep.control.deployment.update;

import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.model.LiveCopies;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskLimit;
import io.skep.control.service.rotation.SpecVersions;
import io.skep.control.status.notification.NotificationOutbox;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ScheduleStatus;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Writes the phases and the end of updates. {@link HistoryReaper} bounds what finished ones keep. */
public final class UpdateRecords {
    /** Each phase writes the whole record to the log. */
    private static final int SAFE_MEBIBYTES_MAX = 4;

    /** Twice the API's largest request. With the services that it changes, it has to fit in one log entry. */
    static final int PLAIN_MEBIBYTES_MAX = 16;

    /** About 14 MiB of heap: a manager holds many copies of a record while it replicates that. */
    private static final int TASKS_PER_MEBIBYTE = 4_500;

    private UpdateRecords() {}

    /** Returns the largest size of a record. */
    static int mebibytesMax(ClusterState state, boolean plain) {
        return plain
                ? Math.clamp(TaskLimit.of(state) / TASKS_PER_MEBIBYTE, SAFE_MEBIBYTES_MAX, PLAIN_MEBIBYTES_MAX)
                : SAFE_MEBIBYTES_MAX;
    }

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
            if (volume != null && update.getProtectsData()) {
                transaction.put(
                        Kind.VOLUME, volume.toBuilder().clearUpdatingStack().build());
            }
        }
        update.setPhase(outcome)
                .setFinishedAt(ProtoTimes.timestamp(now))
                .clearSurvey()
                .getRequestBuilder()
                .clearServices();
        // The change that supersedes it may need the new secrets, and a kept service can still be rolled back.
        boolean undone = outcome == Phase.ROLLED_BACK
                ? update.getKeptServicesCount() == 0
                : update.getAppliedCount() == 0
                        && !LiveCopies.isForRun(update)
                        && (outcome != Phase.SUPERSEDED || !update.getUndoes().isEmpty());
        if (undone) {
            if (update.getUndoes().isEmpty()) {
                update.getPreviousList().forEach(service -> SpecVersions.makeCurrent(transaction, service.getSpec()));
            }
            // A live copy outlasts the rollback, and is restored together with these specs.
            if (outcome != Phase.ROLLED_BACK || !KeptCopies.exists(update.build())) {
                update.clearPrevious();
            }
        }
        StackUpdate stored = transaction.state().stackUpdates().get(update.getId());
        if (update.getKeptServicesCount() > 0 && stored != null) {
            // It was undone only in part, so an operator's rollback still needs its previous specs.
            update.clearPrevious().addAllPrevious(stored.getPreviousList());
        }
        RejectedServiceImages.record(transaction, update);
        KeptCopies.settle(transaction, update);
        announce(transaction, now, enter(transaction, now, update, outcome));
    }

    static void announce(Transaction transaction, Instant now, StackUpdate update) {
        if (FollowedStacks.isRetried(transaction.state(), update)) {
            return;
        }
        boolean succeeded = update.getPhase() == Phase.SUCCEEDED;
        // The terminal that follows a plain deployment shows its failure.
        boolean unnoticed = !update.getRequest().getPlain()
                || (update.getRequest().getDetached()
                        && (update.getPhase() == Phase.ROLLED_BACK || update.getPhase() == Phase.FAILED));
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

    static boolean isLost(ClusterState state, NodeWork work) {
        return Nodes.isLost(state, work.getNodeId());
    }

    static Map<String, Service> byName(List<Service> services) {
        Map<String, Service> byName = new TreeMap<>();
        services.forEach(service -> byName.put(DisplayFormat.serviceName(service), service));
        return byName;
    }

    /** Returns what is needed to restore the present services of a stack. */
    static List<Service> snapshot(ClusterState state, String stack) {
        return StackUpdates.services(state, stack).stream()
                .map(service -> {
                    Service.Builder kept = Service.newBuilder()
                            .setSpec(service.getSpec())
                            .setOrdered(service.getOrdered())
                            .setRepeats(service.getRepeats())
                            .setStopped(service.getStopped())
                            .setDown(service.getDown());
                    return (service.hasSchedule() ? kept.setSchedule(ScheduleStatus.getDefaultInstance()) : kept)
                            .build();
                })
                .toList();
    }
}
