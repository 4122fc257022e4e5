package io.skep.simulation.cluster;

import io.skep.agent.exec.TaskController;
import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.TaskOperation;
import io.skep.agent.exec.VolumeClaims;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.simulation.cluster.SimulatedEngine.Container;
import io.skep.simulation.environment.SimulatedProcess;
import io.skep.simulation.environment.SimulatedVolumes;
import io.skep.simulation.invariants.Invariants;
import io.skep.simulation.invariants.TaskPredicates;
import io.skep.simulation.invariants.VolumePredicates;
import io.skep.simulation.workload.SimulatedImages;
import io.skep.simulation.workload.WorkloadMix;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.VolumeClaim;
import java.util.Collection;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The container operations of one task. They take time, fail and hang according to the image and the seed, and check
 * that the task manager calls each only when it is allowed.
 */
final class SimulatedController implements TaskController {
    private static final int POLL_MILLIS = 2000;
    private static final int TROUBLE_ONE_IN = 5;
    private static final long GRACE_NANOS = 10_000_000_000L;

    /** One operation. */
    private final class Work implements TaskOperation {
        private final CompletableFuture<Void> ended = new CompletableFuture<>();
        private boolean cancelled;

        @Override
        public CompletableFuture<Void> completion() {
            return ended;
        }

        @Override
        public void cancel() {
            cancelled = true;
            // A faulty operation ignores cancellation, and the task manager must abandon it.
            if (!hasTrouble()) {
                fail(TaskFailure.temporary("cancelled"));
            }
        }

        void succeed() {
            ended.complete(null);
        }

        void fail(TaskFailure failure) {
            failed |= !failure.isTemporary();
            ended.completeExceptionally(failure);
        }

        void later(int millisMax, Runnable what) {
            int bound = engine.is(task, SimulatedImages.SLOW) ? 20 * millisMax : millisMax;
            world.time()
                    .afterNanos(
                            1_000_000L * (1 + random.nextInt(bound)),
                            () -> process.run(() -> {
                                if (!cancelled && process.host().runtimeHangs) {
                                    later(POLL_MILLIS, what);
                                } else if (!cancelled) {
                                    what.run();
                                }
                            }));
        }

        void laterUnless(BooleanSupplier hangs, int millisMax, Runnable what) {
            if (hangs.getAsBoolean()) {
                later(POLL_MILLIS, () -> laterUnless(hangs, millisMax, what));
            } else {
                later(millisMax, what);
            }
        }

        /** Completes the operation according to the container's exit code. */
        void endAs(int exitCode) {
            if (exitCode == 0) {
                succeed();
            } else {
                fail(
                        exitCode == SimulatedEngine.HOST_SHUTDOWN
                                ? TaskFailure.hostShutdown()
                                : TaskFailure.exited(exitCode, ""));
            }
        }
    }

    private final SimulatedCluster world;
    private final SimulatedEngine engine;
    private final SimulatedLeases leases;
    private final SimulatedProcess process;
    private final Random random;
    private final Task task;
    private final Supplier<Collection<String>> dependencies;
    private @Nullable Work last;
    private boolean failed;
    private long askedToStopNanos = -1;

    SimulatedController(
            SimulatedCluster world,
            SimulatedEngine engine,
            SimulatedLeases leases,
            SimulatedProcess process,
            Random random,
            Task task,
            Supplier<Collection<String>> dependencies) {
        this.world = world;
        this.engine = engine;
        this.leases = leases;
        this.process = process;
        this.random = random;
        this.task = task;
        this.dependencies = dependencies;
    }

    /** Returns whether an operation has failed permanently. */
    boolean hasFailed() {
        return failed;
    }

    private boolean hasTrouble() {
        return !world.faultsEnded()
                && world.mix().has(WorkloadMix.Feature.ENGINE_TROUBLE, random)
                && random.nextInt(TROUBLE_ONE_IN) == 0;
    }

    private void require(boolean holds, String otherwise) {
        if (!holds) {
            throw world.verdict()
                    .violation(
                            CheckedTaskManager.RULE,
                            "task " + task.getId() + " on " + process.host() + " " + otherwise);
        }
    }

    /** Starts an operation, possibly injecting a temporary failure. */
    private Work begin(Consumer<Work> operation) {
        require(last == null || last.cancelled || last.ended.isDone(), "has two concurrent operations");
        Work work = new Work();
        last = work;
        if (process.host().runtimeHangs) {
            work.later(POLL_MILLIS, () -> operation.accept(work));
        } else if (hasTrouble()) {
            work.later(
                    100,
                    () -> work.fail(
                            random.nextBoolean()
                                    ? TaskFailure.temporary("busy")
                                    : TaskFailure.waiting(WaitingReason.MOUNT_UNAVAILABLE, "waits")));
        } else {
            operation.accept(work);
        }
        return work;
    }

    private void requireStored(TaskState state) {
        TaskStatus stored = engine.stored.get(task.getId());
        require(stored != null && stored.getState() == state, "is not stored as " + state + " before that step");
    }

    private void requireDependencies() {
        require(dependencies.get().containsAll(Invariants.used(task)), "starts without its secrets and configs");
    }

    private @Nullable Task known() {
        return world.invariants().state().tasks().get(task.getId());
    }

    @Override
    public TaskOperation prepare() {
        requireStored(TaskState.PREPARING);
        requireDependencies();
        return begin(work -> work.laterUnless(() -> engine.is(task, SimulatedImages.HANGING), 300, () -> {
            if (engine.is(task, SimulatedImages.REFUSED) && random.nextBoolean()) {
                work.fail(TaskFailure.fatal("no such image"));
            } else if (acceptsVolumes(work)) {
                VolumePredicates.mounted(task).forEach(name -> world.volumes().open(task.getNodeId(), name));
                engine.create(task);
                work.succeed();
            }
        }));
    }

    @Override
    public TaskOperation start() {
        requireStored(TaskState.STARTING);
        requireDependencies();
        Task known = known();
        require(
                known == null || known.getDesiredState() != TaskState.READY,
                "is started while its desired state is READY");
        Container container = engine.container(task.getId());
        require(container != null, "is started and was not prepared");
        return begin(work -> acquireAndStart(work, Objects.requireNonNull(container)));
    }

    /** Checks the node's copies of the task's pinned volumes, and fails the operation if one is missing or stale. */
    private boolean acceptsVolumes(Work work) {
        try {
            for (VolumeClaim claim : VolumeClaims.pinned(task)) {
                SimulatedVolumes.Copy copy = world.volumes().find(task.getNodeId(), claim.getName());
                VolumeClaims.require(claim, copy != null, copy == null ? 0 : copy.generation(claim));
            }
            return true;
        } catch (TaskFailure e) {
            work.fail(e);
            return false;
        }
    }

    private void acquireAndStart(Work work, Container container) {
        if (container.started) {
            start(work, container);
            return;
        }
        leases.acquire(container, admitted -> {
            if (work.cancelled) {
                return;
            }
            if (admitted) {
                start(work, container);
            } else {
                work.fail(TaskFailure.waiting(WaitingReason.SHARED_VOLUME_LEASE, "waits for a shared volume"));
            }
        });
    }

    private void start(Work work, Container container) {
        if (!container.started) {
            if (!acceptsVolumes(work)) {
                return;
            }
            for (VolumeClaim claim : VolumeClaims.pinned(task)) {
                SimulatedVolumes.Copy copy = world.volumes().open(task.getNodeId(), claim.getName());
                copy.mark(claim);
            }
            container.start();
        }
        work.later(200, () -> {
            if (engine.is(task, SimulatedImages.BAD)) {
                container.exit(1);
            }
            work.endAs(Objects.requireNonNullElse(container.exitCode, 0));
        });
    }

    @Override
    public TaskOperation await() {
        requireStored(TaskState.RUNNING);
        return begin(work -> {
            Container container = engine.container(task.getId());
            if (container == null) {
                work.fail(TaskFailure.fatal("container not found"));
            } else if (container.exitCode != null) {
                work.endAs(container.exitCode);
            } else {
                container.waiter = () -> process.run(() -> {
                    Runnable report = () -> work.endAs(Objects.requireNonNull(container.exitCode));
                    if (process.host().runtimeHangs) {
                        work.later(POLL_MILLIS, report);
                    } else {
                        report.run();
                    }
                });
            }
        });
    }

    @Override
    public TaskOperation shutdown() {
        require(!TaskPredicates.isLive(known()), "is stopped while it should run");
        askedToStopNanos = askedToStopNanos < 0 ? world.time().nanos() : askedToStopNanos;
        boolean stubborn = hasTrouble();
        return begin(work -> {
            if (stubborn && random.nextBoolean()) {
                work.fail(TaskFailure.fatal("cannot be signalled"));
            } else {
                work.laterUnless(() -> stubborn && !world.faultsEnded(), 500, () -> stop(work));
            }
        });
    }

    @Override
    public TaskOperation terminate() {
        require(
                askedToStopNanos >= 0 && (failed || world.time().nanos() - askedToStopNanos >= GRACE_NANOS),
                "is killed before its grace period is over");
        return begin(work -> work.later(20, () -> stop(work)));
    }

    private void stop(Work work) {
        Container container = engine.container(task.getId());
        if (container != null) {
            container.exit(SimulatedEngine.KILLED);
            if (!container.started) {
                container.confirmExit();
            }
        }
        work.succeed();
    }

    @Override
    public TaskOperation remove() {
        Container container = engine.container(task.getId());
        require(container == null || !container.isRunning(), "is removed while it runs");
        require(known() == null, "is removed while it is assigned");
        return begin(work -> work.later(100, () -> {
            engine.remove(task.getId());
            work.succeed();
        }));
    }
}
