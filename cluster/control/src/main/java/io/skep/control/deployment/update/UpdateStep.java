package io.skep.control.deployment.update;

import io.skep.common.text.HumanDuration;
import io.skep.common.volume.OldData;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.ExpectedPorts;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.service.rotation.SpecVersions;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.StackUpdate.NodeWork.Copy;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Advances one deployment by at most one phase, so that the other loops act in between.
 *
 * <pre>
 * WAITING -> PREPARING -> STOPPING -> COPYING -> STARTING -> SUCCEEDED
 *                                                   |
 *                                               REVERTING -> RESTORING -> RESTARTING -> ROLLED_BACK
 * </pre>
 *
 * <p>No acknowledged write is rolled back: every task that took requests has stopped before the copy is completed, and
 * every later task is isolated until the update has finished. Before STARTING, a failure only restarts the stack. A
 * restore has no time limit, because neither version may run on half of it.
 *
 * <p>An update that rolls skips stopping, copying and restoring. An operator's rollback goes from STOPPING to
 * RESTORING, or begins at REVERTING if it leaves the data alone. A plain deployment rolls after its
 * {@link PlainPreparation}; it may also end as FAILED or SUPERSEDED.
 */
final class UpdateStep {
    private static final Duration WAIT_MAX = Duration.ofHours(1);
    static final Duration PREPARATION_MAX = Duration.ofHours(6);

    /** Lets a client read the failed task's log, which a rollback removes together with a new service. */
    private static final Duration DIAGNOSIS_TIME = Duration.ofMillis(1500);

    /** What the steps of one leader share. */
    record Leader(
            Instant electedAt,
            StackSpecs specs,
            StackTasks tasks,
            NodeLiveness liveness,
            Consumer<VolumeSurvey> surveys,
            HeldTime heldTime) {
        /**
         * A new leader starts the limit of a phase again, so that a power cut does not count against the new version.
         */
        boolean exceeds(StackUpdate update, Duration limit, Instant now) {
            Instant start = now.minus(limit);
            return start.isAfter(ProtoTimes.instant(update.getSince())) && start.isAfter(electedAt);
        }
    }

    private final Leader leader;
    private final Transaction transaction;
    private final ClusterState state;
    private final Instant now;
    private final StackUpdate update;
    private final StackUpdate.Builder next;
    private final List<Service> services;
    private final StackHealth health;
    private final Duration held;

    UpdateStep(Leader leader, Transaction transaction, Instant now, StackUpdate update) {
        this.leader = leader;
        this.transaction = transaction;
        this.state = transaction.state();
        this.now = now;
        this.update = update;
        this.next = update.toBuilder();
        this.services = StackUpdates.services(state, update.getStack());
        this.held = leader.heldTime().measure(state, update, services, now);
        this.health = new StackHealth(
                state,
                update,
                now,
                leader.electedAt(),
                task -> leader.liveness().isStatusCurrent(transaction.state(), task, now));
    }

    void run() {
        // A spec version derives from the state's version, so a service gets at most one in a transaction.
        if (services.stream().anyMatch(service -> service.getMeta().getVersion().getIndex() == transaction.version())) {
            return;
        }
        if (update.getRequest().getPlain() && update.getPhaseValue() < Phase.STARTING_VALUE) {
            new PlainPreparation(leader, transaction, now, update).run();
            return;
        }
        try {
            switch (update.getPhase()) {
                case WAITING -> begin();
                case PREPARING -> prepare();
                case STOPPING -> stop();
                case COPYING -> copy();
                case STARTING -> verify();
                case REVERTING -> revert();
                case RESTORING -> restore();
                case RESTARTING -> reopen();
                case SUCCEEDED, ROLLED_BACK, ABORTED, ABANDONED, FAILED, SUPERSEDED, UNRECOGNIZED -> {}
            }
        } catch (CommandException e) {
            // The cluster or the caller's permissions have changed since the request.
            fail(e.text());
        }
    }

    private UpdatePlan plan() {
        return new UpdatePlan(state, leader.specs().preview(state, now, update), update);
    }

    private void begin() {
        UpdatePlan plan = plan();
        List<ServiceSpec> labelled = ImageVolumeKeeper.label(services, plan.anonymousVolumes(), next);
        if (!labelled.isEmpty()) {
            StackUpdate.Builder labelling = update.toBuilder();
            labelling.getRequestBuilder().clearRemoveServices().clearServices().addAllServices(labelled);
            List<String> names = labelled.stream()
                    .map(spec -> spec.getAnnotations().getName())
                    .toList();
            leader.specs().apply(transaction, now, labelling.build(), names);
            transaction.put(Kind.STACK_UPDATE, next.build());
            return;
        }
        String renamed = ImageVolumeKeeper.awaited(state, services, plan.anonymousVolumes(), now);
        String awaited = renamed == null ? plan.awaited() : renamed;
        next.clearAwaitsJobs();
        if (awaited == null && !exceeds(WAIT_MAX)) {
            awaited = plan.awaitedContainer();
        }
        if (awaited == null) {
            awaited = plan.awaitedJob();
            next.setAwaitsJobs(awaited != null);
        }
        if (awaited == null) {
            for (VolumeRecord volume : plan.volumes()) {
                transaction.put(
                        Kind.VOLUME,
                        volume.toBuilder().setUpdatingStack(update.getStack()).build());
                next.addVolumes(volume.getName());
            }
            if (update.getUndoes().isEmpty()) {
                next.clearPrevious().addAllPrevious(UpdateRecords.snapshot(state, update.getStack()));
            }
            next.clearAwaited().setProtectsData(plan.protectsData()).addAllNodes(plan.work());
            enter(Phase.PREPARING);
        } else if (exceeds(WAIT_MAX)) {
            fail("it waited an hour for " + awaited);
        } else {
            await(awaited);
        }
    }

    private void await(String awaited) {
        if (!awaited.equals(update.getAwaited())) {
            transaction.put(Kind.STACK_UPDATE, next.setAwaited(awaited).build());
        }
    }

    private void prepare() {
        if (!exceeds(PREPARATION_MAX) && CopySpace.makeRoom(transaction, next)) {
            return;
        }
        requireNoNodeProblem();
        if (exceeds(PREPARATION_MAX)) {
            throw new CommandException(
                    Code.ABORTED,
                    UpdateText.status(update) + " took more than " + HumanDuration.format(PREPARATION_MAX));
        }
        if (update.getNodesList().stream()
                .anyMatch(work -> !UpdateRecords.isLost(state, work)
                        && (work.getImagesCount() > 0 || work.getCopy() == Copy.NONE))) {
            return;
        }
        requireSamePlan();
        next.clearNodes()
                .addAllNodes(update.getNodesList().stream()
                        .filter(work -> work.getVolumesCount() > 0)
                        .toList());
        services.stream()
                .filter(service -> !health.isUp(service))
                .map(DisplayFormat::serviceName)
                .forEach(next::addUnhealthyBefore);
        next.clearListeners().addAllListeners(ExpectedPorts.observe(state, update.getStack()));
        enter(update.getProtectsData() ? Phase.STOPPING : Phase.STARTING);
    }

    private void stop() {
        requireNoNodeProblem();
        if (!leader.tasks().stop(transaction, now, update)) {
            return;
        }
        requireSamePlan();
        StackUpdate undone = state.stackUpdates().get(update.getUndoes());
        if (undone == null) {
            enter(Phase.COPYING);
        } else {
            KeptCopies.take(transaction, undone, update);
            beginRestore(OldData.Cause.REPLACED);
        }
    }

    private void copy() {
        requireNoNodeProblem();
        if (allCopiesAre(Copy.COMPLETE)) {
            apply(update.getServicesList());
            enter(Phase.STARTING);
            leader.tasks().renew(transaction, now, update);
        }
    }

    private void apply(List<String> names) {
        leader.specs().apply(transaction, now, update, names);
        leader.surveys().accept(update.getSurvey());
        next.addAllApplied(names);
    }

    private void verify() {
        UpdateOrder order = new UpdateOrder(state, update, health);
        List<String> due = order.due();
        if (!due.isEmpty()) {
            apply(due);
            transaction.put(Kind.STACK_UPDATE, next.build());
            return;
        }
        boolean complete = update.getAppliedCount() == update.getServicesCount();
        Set<String> judged = new HashSet<>(update.getAppliedList());
        // Tasks that wait for an unchanged service fail with it.
        judged.addAll(order.dependencies(services.stream()
                .filter(service -> state.tasksOfService(service.getId()).stream()
                        .anyMatch(task -> task.getHeld() && TaskStates.isDesired(task)))
                .map(DisplayFormat::serviceName)
                .filter(judged::contains)
                .toList()));
        judged.addAll(complete ? List.of() : order.awaited());
        StackHealth.Problem problem =
                problem(name -> judged.contains(name) || (update.getProtectsData() && wasHealthy(name)));
        if (problem == null && complete) {
            LateVerdicts.defer(state, next, Service::getStopped);
            UpdateRecords.finish(transaction, now, next.addAllNotes(health.portWarnings(services)), Phase.SUCCEEDED);
        } else if (problem != null
                && ((problem.fatal() && !awaitsJob()) || exceeds(timeout().plus(held)))) {
            next.setFailedService(problem.service()).setFailedTaskId(health.blamedTask(problem));
            fail(describe(problem));
        } else if (exceeds(timeout().plus(held))) {
            fail("its services wait for each other (timed out after "
                    + timeout().toSeconds() + " s)");
        } else if (!update.getRequest().getPlain()) {
            await(health.awaitedPorts(services));
        }
    }

    /** Without a copy of the data, a job must not be stopped halfway. */
    private boolean awaitsJob() {
        return new RollbackScope(state, next, health).runningJob() != null;
    }

    private void revert() {
        if (StackHistory.isRollback(update)) {
            leader.specs().rollBack(transaction, now, next);
            enter(Phase.RESTARTING);
        } else if (!update.getProtectsData()) {
            if (update.getFailedService().isEmpty()
                    || Duration.between(ProtoTimes.instant(update.getSince()), now)
                                    .abs()
                                    .compareTo(DIAGNOSIS_TIME)
                            >= 0) {
                RollbackScope scope = new RollbackScope(state, next, health);
                if (!scope.confirm()) {
                    UpdateRecords.finish(transaction, now, next, Phase.FAILED);
                    return;
                }
                RestoreScope.record(state, next);
                leader.specs().undo(transaction, now, next, scope.neededServices());
                // Another change may supersede this deployment before it finishes.
                update.getPreviousList().forEach(service -> SpecVersions.makeCurrent(transaction, service.getSpec()));
                enter(Phase.RESTARTING);
            }
        } else if (leader.tasks().stop(transaction, now, update)) {
            beginRestore(OldData.Cause.FAILED);
        }
    }

    private void beginRestore(OldData.Cause cause) {
        RestoreScope.record(state, next);
        next.setKeptSuffix(cause.suffix(now));
        enter(Phase.RESTORING);
    }

    private void restore() {
        if (allCopiesAre(Copy.RESTORED)) {
            if (StackHistory.isRollback(update)) {
                leader.specs().rollBack(transaction, now, next);
            } else {
                leader.specs().undo(transaction, now, next, Set.of());
            }
            enter(Phase.RESTARTING);
            leader.tasks().renew(transaction, now, update);
            return;
        }
        for (NodeWork.Builder work : next.getNodesBuilderList()) {
            if (work.hasRetryAt() && !ProtoTimes.instant(work.getRetryAt()).isAfter(now)) {
                work.clearRetryAt().setAttempt(work.getAttempt() + 1);
            }
        }
        if (!next.getNodesList().equals(update.getNodesList())) {
            transaction.put(Kind.STACK_UPDATE, next.build());
        }
    }

    private void reopen() {
        boolean undone = StackHistory.isRollback(update)
                && (update.getRequest().getPlain() || !update.getKeptSuffix().isEmpty());
        StackHealth.Problem problem = problem(name -> (undone && update.getProtectsData())
                || (wasHealthy(name)
                        && (update.getProtectsData() || update.getAppliedList().contains(name))));
        if (problem == null || problem.fatal() || exceeds(timeout().plus(held))) {
            next.setRestartError(problem == null ? "" : describe(problem));
            UpdateRecords.finish(
                    transaction,
                    now,
                    next,
                    undone ? Phase.SUCCEEDED : update.getAppliedCount() > 0 ? Phase.ROLLED_BACK : Phase.ABORTED);
        }
    }

    private boolean wasHealthy(String name) {
        return !update.getUnhealthyBeforeList().contains(name);
    }

    private StackHealth.@Nullable Problem problem(Predicate<String> counts) {
        return health.problem(services.stream()
                .filter(service -> counts.test(DisplayFormat.serviceName(service)))
                .toList());
    }

    private String describe(StackHealth.Problem problem) {
        return "service " + problem.service() + " " + problem.text()
                + (problem.fatal() ? "" : " (timed out after " + timeout().toSeconds() + " s)");
    }

    private void requireNoNodeProblem() {
        List<String> problems = UpdateText.nodeProblems(state, update);
        if (!problems.isEmpty()) {
            throw new CommandException(Code.ABORTED, problems.getFirst());
        }
    }

    private void requireSamePlan() {
        if (!plan().isCovered()) {
            throw new CommandException(Code.ABORTED, "the stack's volumes changed during the update");
        }
    }

    private boolean allCopiesAre(Copy copy) {
        return update.getNodesList().stream().allMatch(work -> work.getCopy() == copy);
    }

    private Duration timeout() {
        return health.timeout(services);
    }

    private boolean exceeds(Duration limit) {
        return leader.exceeds(update, limit, now);
    }

    private void enter(Phase phase) {
        UpdateRecords.enter(transaction, now, next, phase);
    }

    private void fail(String error) {
        if ((update.getRequest().getPlain() || update.getPhase() == Phase.STARTING)
                && !new RollbackScope(state, next, health).limit()) {
            UpdateRecords.finish(transaction, now, next.setError(error), Phase.FAILED);
        } else {
            UpdateRecords.fail(transaction, now, next, error);
        }
    }
}
