package io.skep.task;

import io.skep.agent.exec.TaskController;
import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.TaskOperation;
import io.skep.apitypes.finding.TaskEnd;
import io.skep.apitypes.finding.TaskEndReason;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.common.EngineException;
import io.skep.common.MissingBindSourceException;
import io.skep.common.Times;
import io.skep.control.model.ComposeBehaviour;
import io.skep.engine.container.Container;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.task.container.ContainerStates;
import io.skep.task.container.TaskContainer;
import io.skep.task.container.TaskNetworkMode;
import io.skep.task.container.TaskVolumes;
import io.skep.task.network.TaskIsolator;
import io.skep.task.observer.StorageWatch;
import io.skep.task.observer.TaskObserver;
import io.skep.wire.Reachability;
import io.skep.wire.Task;
import io.skep.wire.TaskStatus;
import io.skep.wire.TaskStorage;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one swarm task as a container.
 *
 * <p>Each operation has its own virtual thread. Calls that change the engine are never interrupted, so nothing is left
 * half done: a cancelled operation abandons a wait or an image pull, and otherwise ends when its current call returns.
 *
 * <p>A container's exit ends the task, whichever operation follows; a user's {@code docker restart} does not, and nor
 * does a {@link UserStop}. While the task runs, {@link TaskObserver} keeps it reachable.
 */
final class EngineController implements TaskController {
    private static final Logger LOG = LoggerFactory.getLogger(EngineController.class);
    private static final Duration GRACE_DEFAULT = Duration.ofSeconds(10);

    private final EngineExecutor executor;
    private final String taskId;
    private final TaskIsolator isolator;
    private final StorageWatch storage;
    private final UserStop userStop;
    private final TaskPreparer preparer;
    private volatile Task task;
    private volatile @Nullable Container container;

    /** Set once, because the output of a health check may vary, and each new status is a Raft write. */
    private volatile String firstStartStatus = "";

    private volatile String missingCheckStatus = "";

    private volatile @Nullable TaskObserver observer;
    private volatile Runnable statusListener = () -> {};

    /** The report of an earlier daemon, which holds until the task is observed again. */
    private final @Nullable Reachability resumedReport;

    // Guarded by this.
    private boolean launching;
    private long launchedNanos = System.nanoTime();
    private boolean abandoned;

    /** Creates a controller without validating the task, because a task that cannot run here may still need removal. */
    EngineController(EngineExecutor executor, Task task) {
        this.executor = executor;
        this.taskId = task.getId();
        this.task = task;
        this.storage = new StorageWatch(task);
        this.preparer = new TaskPreparer(executor, this::task, storage);
        this.resumedReport = TaskObserver.reported(task);
        this.isolator = executor.networks().isolator(task);
        this.userStop = new UserStop(task.getUserStopPolicy(), executor.trees(), this::startAgain);
    }

    /**
     * Abandons the task, unless its container may have started since the caller listed the processes.
     *
     * @param checkedNanos when the caller started to list them
     */
    boolean abandon(long checkedNanos) {
        synchronized (this) {
            if (launching || launchedNanos - checkedNanos >= 0 || isStoppedByUser()) {
                return false;
            }
            abandoned = true;
        }
        Container known = container;
        if (known != null && ContainerStates.isRunning(known.record().getState())) {
            // The engine has not seen the exit, so other nodes still send requests here.
            Thread.ofVirtual().name("task-withdraw-" + taskId).start(() -> {
                try {
                    executor.networks().withdraw(task, known);
                } catch (InterruptedException _) {
                    // The daemon is stopping.
                }
            });
        }
        return true;
    }

    private boolean isStoppedByUser() {
        Container known = container;
        return known != null && userStop.awaitsStart(known, known.record().getState());
    }

    private synchronized boolean isAbandoned() {
        return abandoned;
    }

    private void launch(Container found) throws TaskFailure {
        synchronized (this) {
            if (abandoned) {
                throw TaskFailure.temporary("cancelled");
            }
            launching = true;
        }
        try {
            found.startForTask();
        } finally {
            synchronized (this) {
                launching = false;
                launchedNanos = System.nanoTime();
            }
        }
    }

    Task task() {
        return task;
    }

    private TaskOperation operation(String name, Cancellation.Work work) {
        CompletableFuture<Void> ended = new CompletableFuture<>();
        Cancellation cancellation = new Cancellation();
        Thread.ofVirtual().name("task-" + name + "-" + taskId).start(() -> {
            try {
                work.run(cancellation);
                ended.complete(null);
            } catch (EngineException e) {
                LOG.debug("task operation failed: task.id={} operation={}", taskId, name, e);
                ended.completeExceptionally(
                        e.kind() == EngineException.Kind.UNAVAILABLE
                                ? TaskFailure.temporary(e.text())
                                : TaskFailure.fatal(e.text(), endOf(e)));
            } catch (TaskFailure | IOException | InterruptedException | RuntimeException e) {
                ended.completeExceptionally(e);
            }
        });
        var _ = ended.whenComplete((_, failure) -> {
            if (failure != null && !cancellation.isRequested()) {
                executor.countFailure();
            }
            boolean retried = failure instanceof TaskFailure known && known.isTemporary();
            if (cancellation.isRequested() || (failure != null && !retried)) {
                executor.sharedVolumes().release(taskId);
            }
        });
        return TaskOperation.of(ended, cancellation::cancel);
    }

    @Override
    public TaskOperation prepare() {
        return operation("prepare", this::prepareNow);
    }

    @Override
    public TaskOperation start() {
        return operation("start", this::startNow);
    }

    @Override
    public TaskOperation await() {
        return operation("await", this::awaitNow);
    }

    @Override
    public TaskOperation shutdown() {
        return operation("shutdown", cancellation -> {
            awaitCompanions(cancellation);
            stopNow("", gracePeriod());
        });
    }

    @Override
    public TaskOperation terminate() {
        return operation("terminate", cancellation -> stopNow("KILL", Duration.ZERO));
    }

    @Override
    public boolean isCleaningUp() {
        Container known = container;
        return known != null && known.isCleaningUp();
    }

    @Override
    public TaskOperation remove() {
        return operation("remove", cancellation -> removeNow());
    }

    @Override
    public void update(Task changed) {
        executor.networks().update(changed);
        isolator.update(changed);
        userStop.setPolicy(changed.getUserStopPolicy());
        boolean pinned = !changed.getVolumeClaimsList().equals(task.getVolumeClaimsList());
        task = changed;
        if (pinned && container != null) {
            Thread.ofVirtual().name("task-mark-" + taskId).start(() -> {
                executor.volumes().markRunning(changed);
                // A safe update waits until an anonymous volume has its new name.
                statusListener.run();
            });
        }
    }

    private void prepareNow(Cancellation cancellation) throws TaskFailure, IOException, InterruptedException {
        if (find() == null) {
            container = preparer.create(cancellation);
        }
        Container found = require();
        if (found.record().getState().getStatus() == ContainerStatus.CREATED) {
            preparer.writeTrees(found, cancellation);
        }
    }

    private void startNow(Cancellation cancellation) throws TaskFailure, IOException, InterruptedException {
        Container found = require();
        userStop.link(found);
        prepareAndLaunch(found, cancellation, false);
        awaitHealthy(found, cancellation);
    }

    private void startAgain(Container found) throws TaskFailure, IOException, InterruptedException {
        prepareAndLaunch(found, new Cancellation(), true);
        if (!ContainerStates.isStarting(found.record().getState())) {
            announce(found);
        }
    }

    /** @param again after a {@link UserStop}, during which the host may have rebooted */
    private void prepareAndLaunch(Container found, Cancellation cancellation, boolean again)
            throws TaskFailure, IOException, InterruptedException {
        executor.networks().register(task);
        isolator.apply();
        if (again || found.record().getState().getStatus() == ContainerStatus.CREATED) {
            preparer.start(found, cancellation, again, this::launch);
        }
        if (ComposeBehaviour.appliesTo(task) && found.record().getState().hasHealth()) {
            executor.networks().announceStarting(task, found);
            if (task.getServesEarly()) {
                announce(found);
            }
            statusListener.run();
        }
    }

    private void awaitHealthy(Container found, Cancellation cancellation)
            throws TaskFailure, IOException, InterruptedException {
        ContainerState started = awaitChange(
                found, cancellation, state -> !ContainerStates.isRunning(state) || !ContainerStates.isStarting(state));
        failIfStoppedAtShutdown(started);
        failIfRemovedByUser(found, started);
        // A moment in the running state would release dependents, and let a start-first update stop the old task.
        if (started.hasHealth() && !ContainerStates.isRunning(started)) {
            failIfStoppedByUser(started);
            throw started.getExitCode() == 0 ? TaskFailure.completedWhileStarting() : exited(started);
        }
        if (lacksHealthCheck(started)) {
            if (missingCheckStatus.isEmpty()) {
                // The check says nothing about the application, and this version may have to stay.
                announce(found);
                missingCheckStatus = ExitReasons.healthCheckMissing(started);
            }
            throw TaskFailure.waiting(WaitingReason.HEALTH_CHECK_MISSING, missingCheckStatus);
        } else if (ContainerStates.isUnhealthy(started)) {
            throw isInFirstStart(started) ? notHealthyYet(started) : stopUnhealthy(found, started);
        }
        announce(found);
    }

    private boolean lacksHealthCheck(ContainerState state) {
        return task.getJudged() && MissingHealthCheck.isShownBy(state);
    }

    private boolean isInFirstStart(ContainerState state) {
        return task.getJudged()
                || (ComposeBehaviour.appliesTo(task)
                        && Instant.now().isBefore(Times.of(state.getStartedAt()).plus(ComposeBehaviour.FIRST_START)));
    }

    private TaskFailure notHealthyYet(ContainerState state) {
        if (firstStartStatus.isEmpty()) {
            firstStartStatus = ExitReasons.notHealthyYet(state, !task.getJudged());
        }
        return TaskFailure.waiting(WaitingReason.HEALTH_CHECK, firstStartStatus);
    }

    private static TaskEnd endOf(EngineException failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof MissingBindSourceException missing) {
                return new TaskEnd(TaskEndReason.BIND_SOURCE_MISSING, missing.path());
            }
        }
        return TaskEnd.OTHER;
    }

    private TaskFailure exited(ContainerState state) {
        String reason = executor.sharedVolumes().exitReason(taskId, state.getError());
        return TaskFailure.exited(
                state.getExitCode(),
                ExitReasons.withOomKill(state, reason),
                TaskEnd.ofExit(false, state.getOomKilled()));
    }

    /**
     * Stops an unhealthy container. The reason comes from the state before the stop, because health checks that fail
     * during the stop do not show the cause.
     */
    private TaskFailure stopUnhealthy(Container found, ContainerState unhealthy) throws InterruptedException {
        stop(found, "", gracePeriod());
        ContainerState stopped = found.record().getState();
        return TaskFailure.exited(
                stopped.getExitCode(),
                ExitReasons.withOomKill(stopped, ExitReasons.unhealthy(unhealthy)),
                TaskEnd.ofExit(true, stopped.getOomKilled()));
    }

    private void announce(Container found) throws IOException, InterruptedException {
        if (ContainerStates.isRunning(found.record().getState())
                && !executor.containers().isShuttingDown()) {
            executor.networks().announce(task, found);
        }
    }

    /** Takes the task out of load balancing and DNS, and waits for the requests that it is serving. */
    void withdraw() throws InterruptedException {
        Container found = find();
        if (found != null && ContainerStates.isRunning(found.record().getState())) {
            executor.networks().withdraw(task, found);
        }
    }

    private static void failIfStoppedAtShutdown(ContainerState state) throws TaskFailure {
        if (state.getStoppedAtShutdown() && !ContainerStates.isRunning(state)) {
            throw TaskFailure.hostShutdown();
        }
    }

    private void awaitNow(Cancellation cancellation) throws TaskFailure, IOException, InterruptedException {
        Container found = require();
        userStop.link(found);
        executor.volumes().markRunning(task);
        // The previous daemon may have stopped before it applied a change.
        isolator.applyOrRetry();
        if (!ContainerStates.isStarting(found.record().getState())) {
            announce(found);
        }
        TaskObserver running = task.hasOneOff()
                ? null
                : new TaskObserver(executor.observerContext(), task, found, storage, report(), statusListener);
        observer = running;
        ContainerState state = awaitChange(
                found,
                cancellation,
                each -> !ContainerStates.isRunning(each) || ContainerStates.isUnhealthy(each),
                running);
        failIfStoppedAtShutdown(state);
        failIfRemovedByUser(found, state);
        if (ContainerStates.isRunning(state)) {
            LOG.info("stopping unhealthy task: task.id={} service.id={}", taskId, task.getServiceId());
            throw stopUnhealthy(found, state);
        }
        if (state.getExitCode() != 0) {
            throw exited(state);
        }
        failIfStoppedByUser(state);
    }

    private void failIfRemovedByUser(Container found, ContainerState state) throws TaskFailure {
        if (userStop.hasHappened(found, state)) {
            throw TaskFailure.shutDown("its container was removed");
        }
    }

    /** Otherwise the managers could take the task for a setup service that has done its work. */
    private void failIfStoppedByUser(ContainerState state) throws TaskFailure {
        if (state.getStoppedByUser()
                && state.getExitCode() == 0
                && ComposeBehaviour.appliesTo(task)
                && !task.getSpec().hasRestart()) {
            throw TaskFailure.shutDown("its container was stopped");
        }
    }

    /**
     * Waits until a container's state meets the condition, or it is removed, and returns that state. Stops a companion
     * that loses its provider. Goes on waiting during a {@link UserStop} of the task's own container.
     */
    private ContainerState awaitChange(
            Container found, Cancellation cancellation, java.util.function.Predicate<ContainerState> condition)
            throws TaskFailure, InterruptedException {
        return awaitChange(found, cancellation, condition, null);
    }

    private ContainerState awaitChange(
            Container found,
            Cancellation cancellation,
            java.util.function.Predicate<ContainerState> condition,
            @Nullable TaskObserver meanwhile)
            throws TaskFailure, InterruptedException {
        Runnable watcher = cancellation.wake()::release;
        Container provider = TaskNetworkMode.provider(executor.containers(), task);
        List<String> watched = provider == null ? List.of(found.id()) : List.of(found.id(), provider.id());
        watched.forEach(id -> executor.watch(id, watcher));
        boolean own = found.equals(container);
        ContainerState state;
        try {
            while (true) {
                if (own && userStop.observe(found)) {
                    statusListener.run();
                }
                state = found.record().getState();
                boolean requested = own && userStop.isRequested(found, state);
                // A health check often fails while its server shuts down.
                boolean suspended = requested
                        && (ContainerStates.isRunning(state)
                                ? ContainerStates.isUnhealthy(state)
                                : userStop.awaitsStart(found, state));
                if (!requested
                        && TaskNetworkMode.isLost(task, state, provider)
                        && !executor.containers().isShuttingDown()) {
                    stop(found, "", gracePeriod());
                    throw TaskNetworkMode.lost(task);
                } else if (!suspended && condition.test(state)) {
                    break;
                }
                cancellation.check();
                if (suspended) {
                    cancellation.wake().acquire();
                } else if (meanwhile == null && task.getJudged() && ContainerStates.isStarting(state)) {
                    // The result of a single health check causes no event.
                    var _ = cancellation.wake().tryAcquire(1, TimeUnit.SECONDS);
                } else if (meanwhile == null || isAbandoned()) {
                    cancellation.wake().acquire();
                } else {
                    var _ = cancellation.wake().tryAcquire(meanwhile.poll(task), TimeUnit.NANOSECONDS);
                }
                cancellation.wake().drainPermits();
            }
        } finally {
            watched.forEach(id -> executor.unwatch(id, watcher));
        }
        if (!ContainerStates.isRunning(state)) {
            if (own) {
                userStop.end();
            }
            storage.taskEnded();
            closeViews(found);
        }
        return state;
    }

    private void closeViews(Container found) throws TaskFailure {
        try {
            executor.trees().afterExit(found);
        } catch (IOException e) {
            throw TaskFailure.fatal("failed to move the files that the task wrote to its volume: " + e.getMessage());
        }
    }

    /**
     * Waits for a provider's companions, which the managers stop together with it. They must exit first, so that they
     * do not outlive its tunnel.
     */
    private void awaitCompanions(Cancellation cancellation) throws TaskFailure, InterruptedException {
        Container found = find();
        Container companion = found == null ? null : TaskNetworkMode.runningCompanion(executor.containers(), found);
        if (found == null || companion == null) {
            return;
        }
        withdraw();
        while (companion != null) {
            awaitChange(companion, cancellation, state -> !ContainerStates.isRunning(state));
            companion = TaskNetworkMode.runningCompanion(executor.containers(), found);
        }
    }

    private void stopNow(String signal, Duration timeout) throws InterruptedException {
        executor.sharedVolumes().release(taskId);
        Container found = find();
        if (found != null) {
            stop(found, signal, timeout);
            storage.taskEnded();
        }
    }

    private void stop(Container found, String signal, Duration timeout) throws InterruptedException {
        if (found.equals(container)) {
            userStop.end();
        }
        executor.networks().withdraw(task, found);
        try {
            executor.sourceLeases().beforeStop(found);
            found.stop(signal, timeout);
        } catch (EngineException e) {
            if (e.kind() != EngineException.Kind.NOT_MODIFIED && e.kind() != EngineException.Kind.NOT_FOUND) {
                throw e;
            }
        }
        try {
            executor.trees().afterExit(found);
        } catch (IOException e) {
            // This is retried when the container is removed.
            LOG.warn(
                    "failed to move the files that a task wrote to its volume: task.id={}: {}", taskId, e.getMessage());
        }
    }

    private void removeNow() throws IOException, InterruptedException {
        Container found = find();
        if (found != null) {
            executor.containers().ensureRemoved(found);
        }
        executor.sharedVolumes().remove(taskId);
        isolator.remove();
        executor.networks().release(task);
        executor.files().remove(taskId);
        executor.removed(taskId);
    }

    /** Returns the task's container, or null. The cached one may have been removed externally. */
    private @Nullable Container find() {
        Container known = container;
        if (known == null || !executor.containers().exists(known)) {
            known = executor.find(taskId);
            if (known != null) {
                container = known;
            }
        }
        return known;
    }

    private Container require() throws TaskFailure {
        Container found = find();
        if (found == null) {
            throw TaskFailure.fatal("task container was removed");
        }
        return found;
    }

    Duration gracePeriod() {
        if (!task.getSpec().getContainer().hasStopGracePeriod()) {
            return GRACE_DEFAULT;
        }
        return Duration.ofNanos(
                TaskContainer.nanos(task.getSpec().getContainer().getStopGracePeriod()));
    }

    private @Nullable Reachability report() {
        TaskObserver current = observer;
        return current == null ? resumedReport : current.report();
    }

    @Override
    public void setStatusListener(Runnable listener) {
        statusListener = listener;
    }

    @Override
    public void populateStatus(TaskStatus.Builder status) {
        Container found = container;
        if (found == null) {
            return;
        }
        ContainerState state = found.record().getState();
        boolean stopped = userStop.hasHappened(found, state);
        if (stopped != status.getContainer().getStoppedByUser()) {
            status.setTimestamp(Times.of(Instant.now()));
        }
        status.setContainer(io.skep.wire.ContainerStatus.newBuilder()
                .setStoppedByUser(stopped)
                .setContainerId(found.id())
                .setPid(state.getPid())
                .setExitCode(state.getExitCode())
                .addAllAnonymousVolumes(TaskVolumes.anonymous(found.record())));
        Reachability report = report();
        if (report != null) {
            status.getContainerBuilder().setReachability(report);
        }
        TaskStorage mounts = storage.report();
        if (state.getStatus() != ContainerStatus.CREATED && !mounts.equals(TaskStorage.getDefaultInstance())) {
            status.getContainerBuilder().setStorage(mounts);
        }
        if (ContainerStates.isRunning(state) && !TaskContainer.hostPorts(task).isEmpty()) {
            status.setPortStatus(TaskContainer.portStatus(task, found.record()));
        }
    }
}
