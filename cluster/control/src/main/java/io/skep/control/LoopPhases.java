package io.skep.control;

import io.skep.common.label.ShutdownRecord;
import io.skep.control.cluster.DownWorkerReaper;
import io.skep.control.cluster.FeatureLevelMigration;
import io.skep.control.cluster.NetworkKeyRotator;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.cluster.RegistryExpiry;
import io.skep.control.cluster.RootCaRotator;
import io.skep.control.cluster.shutdown.ShutdownSupervisor;
import io.skep.control.command.CommandHandler;
import io.skep.control.command.FailoverImages;
import io.skep.control.command.OrderedStops;
import io.skep.control.data.activity.ActivityLeases;
import io.skep.control.data.activity.ActivitySupervisor;
import io.skep.control.data.activity.LeaseQueue;
import io.skep.control.data.backup.SupervisedJob;
import io.skep.control.data.bind.BindLocator;
import io.skep.control.data.ledger.DataPlacement;
import io.skep.control.data.ledger.DataRecorder;
import io.skep.control.data.move.SupervisedMove;
import io.skep.control.data.move.VolumeDrainer;
import io.skep.control.data.move.VolumeMover;
import io.skep.control.data.pin.BackupMountPinner;
import io.skep.control.data.pin.VolumeEnforcer;
import io.skep.control.data.pin.VolumePinner;
import io.skep.control.data.protect.ProtectionLoop;
import io.skep.control.data.rename.OldNameReaper;
import io.skep.control.data.rename.SupervisedRename;
import io.skep.control.data.replica.ReplicaSupervisor;
import io.skep.control.data.replica.SupervisedConversion;
import io.skep.control.data.replica.SupervisedRepair;
import io.skep.control.data.verdict.StandbyPlanner;
import io.skep.control.data.volume.StaleCopyReaper;
import io.skep.control.deployment.follow.DeploymentRetries;
import io.skep.control.deployment.follow.WaitingDeployments;
import io.skep.control.deployment.update.StackUpdateSupervisor;
import io.skep.control.deployment.update.UpdateDowntime;
import io.skep.control.model.IdSource;
import io.skep.control.model.Loop;
import io.skep.control.model.NodeVersions;
import io.skep.control.network.alias.AliasUpdater;
import io.skep.control.network.allocator.Allocator;
import io.skep.control.service.balance.Rebalancer;
import io.skep.control.service.oneoff.OneOffSupervisor;
import io.skep.control.service.orchestrator.GlobalOrchestrator;
import io.skep.control.service.orchestrator.JobOrchestrator;
import io.skep.control.service.orchestrator.RemovedServiceCleaner;
import io.skep.control.service.orchestrator.ReplicatedOrchestrator;
import io.skep.control.service.orchestrator.RestartSupervisor;
import io.skep.control.service.orchestrator.ScheduleSupervisor;
import io.skep.control.service.orchestrator.Slots;
import io.skep.control.service.orchestrator.StartFirstDrainer;
import io.skep.control.service.orchestrator.StartOrder;
import io.skep.control.service.orchestrator.TaskReaper;
import io.skep.control.service.orchestrator.TaskReplacer;
import io.skep.control.service.orchestrator.Updater;
import io.skep.control.service.rotation.OldVersionReaper;
import io.skep.control.service.rotation.RotationSupervisor;
import io.skep.control.service.scheduler.CompanionSupervisor;
import io.skep.control.service.scheduler.ConstraintEnforcer;
import io.skep.control.service.scheduler.NodeFit;
import io.skep.control.service.scheduler.Scheduler;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import java.time.Instant;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Creates a leader's control loops, grouped into phases, in the order in which they run. Each instance creates one
 * list, because its loops share state.
 */
final class LoopPhases {
    private final ClusterState state;
    private final Instant now;
    private final IdSource ids;
    private final NodeLiveness liveness;
    private final long slotsMax;
    private final Slots slots;
    private final RestartSupervisor restarts;
    private final Updater updater;
    private final BindLocator binds;
    private final DataRecorder data;
    private final VolumePinner pinner;
    private final NodeVersions nodeVersions = new NodeVersions();

    LoopPhases(ClusterState state, Instant now, IdSource ids, NodeLiveness liveness, long slotsMax) {
        this.state = state;
        this.now = now;
        this.ids = ids;
        this.liveness = liveness;
        this.slotsMax = slotsMax;
        this.slots = new Slots(state, ids);
        this.restarts = new RestartSupervisor(state, slots);
        this.updater = new Updater(state, slots, restarts);
        this.binds = new BindLocator(state, new TaskReplacer(slots), DataPlacement::isMisplaced);
        this.data = new DataRecorder(state);
        this.pinner = new VolumePinner(state, ids);
    }

    /** Returns the handler for the commands that run beside these loops. */
    CommandHandler commands(Supplier<List<Member>> members) {
        return new CommandHandler(ids, liveness, nodeVersions, members);
    }

    List<Loop> allLoops(Predicate<ShutdownRecord> bootedSince) {
        return Stream.of(nodes(bootedSince), taskLoops(), maintenance())
                .flatMap(List::stream)
                .toList();
    }

    /** Returns the loops that create, place, update and remove tasks. */
    List<Loop> taskLoops() {
        return Stream.of(
                        deployments(),
                        bookkeeping(),
                        relocation(),
                        failures(),
                        orchestration(),
                        replacement(),
                        preparation(),
                        scheduling(),
                        cleanup())
                .flatMap(List::stream)
                .toList();
    }

    /** A shutdown suspends all loops but the first. */
    private List<Loop> nodes(Predicate<ShutdownRecord> bootedSince) {
        return List.of(
                liveness,
                new ShutdownSupervisor(liveness, new TaskReplacer(slots), bootedSince),
                new DownWorkerReaper(state));
    }

    /** Comes first, because it changes services as a command does. */
    private List<Loop> deployments() {
        CommandHandler commands = commands(List::of);
        return List.of(
                new StackUpdateSupervisor(state, now, ids, slots, liveness, commands::handleForUpdate, survey -> {
                    binds.surveyed(survey);
                    data.surveyed(survey);
                    pinner.surveyed(survey);
                }),
                new OrderedStops(state),
                new FailoverImages(state, commands));
    }

    /**
     * Precedes the loops that would apply a restart policy to a task that found a bind source missing, and those that
     * replace or remove a task whose data is not recorded yet.
     */
    private List<Loop> bookkeeping() {
        return List.of(
                slots,
                new RemovedServiceCleaner(state),
                new OneOffSupervisor(state),
                binds,
                data,
                new FeatureLevelMigration());
    }

    /** Precedes orchestration, which stops the tasks of a drained node unless they or their volumes are moving. */
    private List<Loop> relocation() {
        return List.of(
                new VolumeDrainer(state, ids, NodeFit.RULES),
                new StartFirstDrainer(state, slots, restarts),
                new VolumeMover(state, NodeFit.RULES),
                new StaleCopyReaper(state),
                supervisor(),
                new OldNameReaper(state),
                new LeaseQueue(state));
    }

    private Loop supervisor() {
        return new ActivitySupervisor(
                state,
                List.of(
                        new ActivitySupervisor.Source<>(Kind.VOLUME, SupervisedMove::of),
                        new ActivitySupervisor.Source<>(Kind.VOLUME, SupervisedJob::of),
                        new ActivitySupervisor.Source<>(Kind.VOLUME, SupervisedRename::of),
                        new ActivitySupervisor.Source<>(Kind.VOLUME, SupervisedConversion::of),
                        new ActivitySupervisor.Source<>(Kind.VOLUME, SupervisedRepair::of),
                        new ActivitySupervisor.Source<>(Kind.STACK_UPDATE, UpdateDowntime::of),
                        new ActivitySupervisor.Source<>(Kind.ACTIVITY_LEASE, ActivityLeases::supervised)));
    }

    /**
     * Follows the drainers and precedes orchestration, which would apply a companion's restart policy, or restart a
     * failed task with the version that is about to be rolled back.
     */
    private List<Loop> failures() {
        return List.of(
                new CompanionSupervisor(state, new TaskReplacer(slots)),
                updater.failureMonitor(),
                new RotationSupervisor(state));
    }

    /** Schedules directly follow jobs, so that a run does not count as finished while a task is about to restart. */
    private List<Loop> orchestration() {
        return List.of(
                new ReplicatedOrchestrator(state, slots, restarts, updater, slotsMax),
                new GlobalOrchestrator(state, slots, restarts, updater),
                new JobOrchestrator(state, slots, restarts, slotsMax),
                new ScheduleSupervisor(state, liveness));
    }

    /**
     * Follows orchestration and starts with evictions, so that no rebalance or update stops a task in favour of one
     * that is about to be evicted.
     */
    private List<Loop> replacement() {
        return List.of(new ConstraintEnforcer(state), new Rebalancer(state, slots), updater, restarts);
    }

    /**
     * Follows the phases that create tasks and precedes scheduling, so that every volume to pin has a record, and a
     * task has its aliases when it reaches a Docker Engine. {@link VolumePinner} finds the volumes of an image by the
     * label that {@link BackupMountPinner} puts on the tasks.
     */
    private List<Loop> preparation() {
        return List.of(
                ProtectionLoop.mounts(state),
                new BackupMountPinner(state, ids),
                pinner,
                ProtectionLoop.projects(state, now, ids),
                ProtectionLoop.methods(state, ids),
                new ReplicaSupervisor(state, ids, NodeFit.RULES),
                new VolumeEnforcer(state, new TaskReplacer(slots)),
                new AliasUpdater(state),
                new Allocator(state));
    }

    /** No loop may run between these two: the scheduler must act on the current state of the dependencies. */
    private List<Loop> scheduling() {
        return List.of(new StartOrder(state, liveness), new Scheduler(state, now));
    }

    private List<Loop> cleanup() {
        return List.of(
                new OldVersionReaper(state),
                new TaskReaper(state, slots, restarts),
                new StandbyPlanner(state, nodeVersions),
                new WaitingDeployments(),
                new DeploymentRetries(state));
    }

    /** Runs last, so that {@link RegistryExpiry} sees the images of the tasks that this step creates. */
    private List<Loop> maintenance() {
        return List.of(new NetworkKeyRotator(now, ids), new RootCaRotator(ids), new RegistryExpiry(now));
    }
}
