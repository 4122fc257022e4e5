package io.skep.control.deployment.update;

import io.skep.common.text.HumanDuration;
import io.skep.control.model.CommandException;
import io.skep.control.model.DeploymentPolicies;
import io.skep.control.model.LiveCopies;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import io.skep.wire.StackUpdate.Phase;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;

/**
 * One step of a plain deployment before its first change. The nodes pull its images, and may then take a
 * {@linkplain LiveCopyPlan live copy}.
 *
 * <pre>
 * PREPARING (pulls) -> PREPARING (copies) -> STOPPING -> COPYING -> STARTING
 * </pre>
 *
 * <p>A failed pull ends the deployment. A copy that fails or is slow is given up, and the deployment goes on. Clients
 * keep writing after the copy, so only the owner ever restores it.
 */
final class PlainPreparation {
    private static final Duration COPY_MAX = Duration.ofSeconds(30);

    /** The writers are paused or stopped meanwhile. */
    private static final Duration LAST_PASS_MAX = Duration.ofSeconds(10);

    private final UpdateStep.Leader leader;
    private final Transaction transaction;
    private final ClusterState state;
    private final Instant now;
    private final StackUpdate update;
    private final StackUpdate.Builder next;

    PlainPreparation(UpdateStep.Leader leader, Transaction transaction, Instant now, StackUpdate update) {
        this.leader = leader;
        this.transaction = transaction;
        this.state = transaction.state();
        this.now = now;
        this.update = update;
        this.next = update.toBuilder();
    }

    /** Records what works before the first change, and what a failure returns to. */
    static void assess(ClusterState state, Instant now, StackUpdate.Builder update) {
        StackHealth health = health(state, now, update.setSince(ProtoTimes.timestamp(now)));
        new RollbackScope(state, update, health).chooseTarget(now);
        StackUpdates.services(state, update.getStack()).stream()
                .filter(service -> !health.isUp(service))
                .map(DisplayFormat::serviceName)
                .forEach(update::addUnhealthyBefore);
    }

    /** Returns the names of the services that change first. */
    static List<String> due(ClusterState state, Instant now, StackUpdate.Builder update) {
        return new UpdateOrder(state, update.build(), health(state, now, update)).due();
    }

    private static StackHealth health(ClusterState state, Instant now, StackUpdate.Builder update) {
        return new StackHealth(state, update.build(), now, now, _ -> true);
    }

    void run() {
        try {
            if (update.getLiveCopy()) {
                copy();
            } else {
                pull();
            }
        } catch (CommandException e) {
            // The cluster or the caller's permissions have changed since the request.
            abort(e.text());
        }
    }

    private void pull() {
        List<String> problems = UpdateText.nodeProblems(state, update);
        Duration limit = DeploymentPolicies.of(update).getPullsFirst() ? UpdateStep.PREPARATION_MAX : timeout();
        if (!problems.isEmpty()) {
            abort(problems.getFirst());
        } else if (update.getNodesList().stream().allMatch(work -> UpdateRecords.isLost(state, work))) {
            next.clearNodes();
            afterPulls();
        } else if (exceeds(limit)) {
            abort("pulling the images took more than " + HumanDuration.format(limit));
        }
    }

    private void afterPulls() {
        if (StackHistory.isRollback(update)) {
            enter(Phase.REVERTING);
            return;
        }
        assess(state, now, next);
        LiveCopyPlan plan = new LiveCopyPlan(state, next, now);
        if (plan.isWanted()) {
            plan.record(leader.specs().preview(state, now, update));
        }
        if (next.getNodesCount() > 0) {
            enter(Phase.PREPARING);
        } else {
            start();
        }
    }

    private void copy() {
        List<String> problems = UpdateText.nodeProblems(state, update);
        Phase phase = update.getPhase();
        Duration limit = phase == Phase.PREPARING ? COPY_MAX : phase == Phase.COPYING ? LAST_PASS_MAX : timeout();
        if (!problems.isEmpty()) {
            giveUp(problems.getFirst());
        } else if (allCopiesAre(Copy.COMPLETE)) {
            start();
        } else if (phase == Phase.PREPARING && allCopiesAre(Copy.CAUGHT_UP)) {
            next.addAllStoppedForCopy(new LiveCopyPlan(state, next, now).servicesToStop(due(state, now, next)));
            enter(next.getStoppedForCopyCount() > 0 ? Phase.STOPPING : Phase.COPYING);
        } else if (phase == Phase.STOPPING && leader.tasks().stop(transaction, now, update)) {
            enter(Phase.COPYING);
        } else if (exceeds(limit)) {
            giveUp(UpdateText.status(update) + " took more than " + HumanDuration.format(limit));
        }
    }

    private void giveUp(String reason) {
        next.addNotes("WARNING: the data is not copied: " + reason);
        KeptCopies.discardCopies(next).clearVolumes();
        start();
    }

    private void start() {
        List<String> due = due(state, now, next);
        leader.specs().apply(transaction, now, update, due);
        leader.surveys().accept(update.getSurvey());
        next.addAllApplied(due);
        if (next.getVolumesCount() > 0) {
            next.addNotes("Copied "
                    + update.getNodesList().stream()
                            .flatMap(work -> work.getVolumesList().stream())
                            .map(LiveCopies::place)
                            .distinct()
                            .collect(Collectors.joining(", "))
                    + " before the new image; to return to that copy, run: "
                    + new StackHistory(state, update.getStack()).undoCommand(update, true));
        }
        if (LiveCopies.isForRun(update)) {
            UpdateRecords.finish(transaction, now, next, Phase.SUCCEEDED);
            return;
        }
        enter(Phase.STARTING);
        if (update.getStoppedForCopyCount() > 0) {
            leader.tasks().renew(transaction, now, update);
        }
    }

    private boolean allCopiesAre(Copy copy) {
        return update.getNodesList().stream().allMatch(work -> work.getCopy() == copy);
    }

    private Duration timeout() {
        return ProtoTimes.duration(update.getRequest().getTimeout());
    }

    private boolean exceeds(Duration limit) {
        return leader.exceeds(update, limit, now);
    }

    private void enter(Phase phase) {
        UpdateRecords.enter(transaction, now, next, phase);
    }

    private void abort(String error) {
        UpdateRecords.fail(transaction, now, update.toBuilder(), error);
    }
}
