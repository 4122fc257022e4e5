package io.skep.control.service.orchestrator;

import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.Constraints;
import io.skep.control.model.HostOptionSupport;
import io.skep.control.model.Lookups;
import io.skep.control.model.Loop;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.RenamedVolumes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.network.exposure.KeptRestrictions;
import io.skep.control.service.dependency.DependencyStartup;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import io.skep.wire.UpdateConfig.FailureAction;
import io.skep.wire.UpdateConfig.UpdateOrder;
import io.skep.wire.UpdateStatus;
import io.skep.wire.UpdateStatus.UpdateState;
import io.skep.wire.Version;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Performs rolling updates: replaces outdated tasks a few slots at a time.
 *
 * <p>An update in progress is a {@link Run}, with slots that are pending, in flight (the new task is not running yet)
 * or in their update delay. In-flight and delayed slots together never exceed the parallelism. A run belongs to one
 * service version. The service's orchestrator starts it after an update and after a leader change, when it recovers the
 * in-flight slots from the state. Details that the state does not record (when a task that has since failed was
 * started) are lost then, which at worst makes failure monitoring more lenient.
 *
 * <p>A task that satisfies new constraints and differs in nothing else keeps running and adopts them.
 *
 * <p>For stop-first, the new task is created with desired state READY, and {@link RestartSupervisor} starts it once the
 * old one has stopped. For start-first, the old task is stopped once the new one runs; this is checked for every slot,
 * even if its update was abandoned in the meantime.
 *
 * <p>While a deployment judges the service, a failed task does not pause the update, unless the service has its own
 * policy. It only holds back the other slots, until a replacement has lasted for the monitor period.
 */
public final class Updater implements Loop {
    static final Duration MONITOR_DEFAULT = Duration.ofSeconds(5);

    /** How long a new task must run before the next slot is updated, so that a crash at startup is noticed first. */
    static final Duration STARTUP_CHECK_DELAY = Duration.ofSeconds(1);

    /** The end of a deployment and the age of a task cause no event for an update that is held back. */
    private static final Duration RECOVERY_CHECK_INTERVAL = Duration.ofMillis(500);

    private final Slots slots;
    private final RestartSupervisor restarts;
    private final Map<String, Run> runs = new LinkedHashMap<>();
    private final Set<String> servicesToAdvance = new LinkedHashSet<>();
    private final Set<SlotKey> slotsToSettle = new LinkedHashSet<>();

    public Updater(ClusterState state, Slots slots, RestartSupervisor restarts) {
        this.slots = slots;
        this.restarts = restarts;
        for (Service service : state.services().values()) {
            slotsToSettle.addAll(slots.of(service.getId()));
        }
    }

    /** Returns how long a new task is watched for failure. */
    public static Duration monitorPeriod(UpdateConfig config) {
        Duration asked = ProtoTimes.duration(config.getMonitor());
        return asked.isZero() ? MONITOR_DEFAULT : asked;
    }

    static boolean isRollingBack(Service service) {
        return service.getUpdateStatus().getState() == UpdateState.ROLLBACK_STARTED;
    }

    /** Returns whether an update that is under way may have to wait for a task, or to watch it. */
    static boolean mayBelongToUpdate(Service service, Task task) {
        return isInProgress(service)
                && (task.getStatus().getStateValue() < TaskState.RUNNING_VALUE
                        || !TaskStates.createdAt(task)
                                .isBefore(ProtoTimes.instant(
                                        service.getUpdateStatus().getStartedAt())));
    }

    private static boolean isInProgress(Service service) {
        return service.getUpdateStatus().getState() == UpdateState.UPDATING || isRollingBack(service);
    }

    private static boolean isPaused(Service service) {
        return switch (service.getUpdateStatus().getState()) {
            case PAUSED, ROLLBACK_PAUSED -> true;
            default -> false;
        };
    }

    /** Queues the outdated slots among {@code keys} for an update. */
    void update(ClusterState state, Instant now, Service service, Collection<SlotKey> keys) {
        String id = service.getId();
        if (isPaused(service)) {
            runs.remove(id);
            return;
        }
        Run run = runs.get(id);
        boolean starts = run == null || !run.version.equals(service.getSpecVersion());
        if (run == null || starts) {
            run = new Run(service);
            run.resume(state, now, service, keys);
            runs.put(id, run);
        }
        Set<SlotKey> inHand = new HashSet<>(run.inHand.values());
        for (SlotKey key : keys) {
            List<Task> tasks = slots.tasks(state, key);
            if (!inHand.contains(key) && !run.isDone(state, service, key, tasks) && isDirty(state, service, tasks)) {
                run.attempted.remove(key);
                run.toDo.add(key);
            }
            for (Task task : tasks) {
                if (hasOutdatedConstraints(state, service, task)) {
                    run.toConstrain.add(task.getId());
                }
            }
        }
        if (starts && !run.toDo.isEmpty()) {
            run.resumeAfterCompletion(state, service);
        }
        run.slotCount = Math.max(run.slotCount, run.toDo.size() + run.inHand.size() + run.attempted.size());
        servicesToAdvance.add(id);
    }

    /** Schedules stopping a slot's other tasks if an up-to-date one runs, without updating the slot. */
    void settleLater(SlotKey key) {
        slotsToSettle.add(key);
    }

    /**
     * Returns the loop that pauses or rolls back failed updates. Its turn comes before the orchestrators', which would
     * otherwise restart the failed task with the spec that is about to be rolled back.
     */
    public Loop failureMonitor() {
        return new Loop() {
            @Override
            public void observe(Event<?> event, ClusterState state) {}

            @Override
            public void act(Transaction transaction, Instant now) {
                servicesToAdvance.forEach(id -> abortIfFailed(transaction, now, id));
            }

            @Override
            public @Nullable Instant nextWake() {
                return null;
            }
        };
    }

    private void abortIfFailed(Transaction transaction, Instant now, String serviceId) {
        Run run = runs.get(serviceId);
        Service service = transaction.state().services().get(serviceId);
        if (run != null && service != null && run.isActive(service) && run.exceedsFailureRatio()) {
            run.applyFailureAction(transaction, now, service);
            runs.remove(serviceId);
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Service> service = event.as(Kind.SERVICE);
        if (service != null && (service.after() == null || service.object().getStopped())) {
            runs.remove(service.id());
        }
        Event<Task> task = event.as(Kind.TASK);
        if (task == null) {
            return;
        }
        Run run = runs.get(task.object().getServiceId());
        if (run != null && run.observe(task, state)) {
            servicesToAdvance.add(task.object().getServiceId());
        }
        Task after = task.after();
        if (after != null && after.getStatus().getState() == TaskState.RUNNING && isRunnable(after)) {
            Service owner = state.services().get(after.getServiceId());
            if (owner != null) {
                slotsToSettle.add(SlotKey.of(owner, after));
            }
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        Iterator<SlotKey> keys = slotsToSettle.iterator();
        while (keys.hasNext() && !transaction.isFull()) {
            SlotKey key = keys.next();
            keys.remove();
            if (slots.size(key) > 1) {
                settle(transaction, key);
            }
        }
        for (Map.Entry<String, Run> run : runs.entrySet()) {
            Instant wake = run.getValue().wake;
            if (wake != null && !wake.isAfter(now)) {
                servicesToAdvance.add(run.getKey());
            }
        }
        for (String id : List.copyOf(servicesToAdvance)) {
            servicesToAdvance.remove(id);
            Run run = runs.get(id);
            Service service = transaction.state().services().get(id);
            if (run == null || service == null) {
                continue;
            }
            if (!run.isActive(service) || run.advance(transaction, now, service)) {
                runs.remove(id);
            }
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        Instant earliest = null;
        for (Run run : runs.values()) {
            if (run.wake != null && (earliest == null || run.wake.isBefore(earliest))) {
                earliest = run.wake;
            }
        }
        return earliest;
    }

    /** Stops the old tasks of a slot once a new one runs. */
    private void settle(Transaction transaction, SlotKey key) {
        ClusterState state = transaction.state();
        Service service = state.services().get(key.serviceId());
        List<Task> runnable =
                slots.tasks(state, key).stream().filter(Updater::isRunnable).toList();
        if (service == null || runnable.size() < 2 || isPaused(service) || TaskStates.isJob(service)) {
            return;
        }
        Task keep = upToDate(state, service, runnable);
        if (keep != null && keep.getStatus().getState() == TaskState.RUNNING && !isHandover(state, service, runnable)) {
            stopOthers(transaction, runnable, keep);
        }
    }

    /** Returns whether a slot has two tasks only because one of them is moving to another node. */
    private static boolean isHandover(ClusterState state, Service service, List<Task> runnable) {
        return runnable.stream().anyMatch(Task::hasHandover)
                && runnable.stream().noneMatch(task -> TaskFreshness.isDirty(state, service, task));
    }

    private static void stopOthers(Transaction transaction, List<Task> runnable, @Nullable Task keep) {
        for (Task task : runnable) {
            if (keep == null || !task.getId().equals(keep.getId())) {
                TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
            }
        }
    }

    /** Returns whether a new task has ended for a reason that says nothing against its version. */
    private static boolean isExcused(ClusterState state, Task ended, Instant now) {
        Service service = state.services().get(ended.getServiceId());
        return service != null
                && ((ComposeBehaviour.appliesTo(service) && ComposeBehaviour.hasFinished(service, ended))
                        || DependencyStartup.excuses(state, service, ended, now));
    }

    /** Returns whether a deployment decides about the failures of a service's new tasks. */
    private static boolean isJudged(ClusterState state, Service service) {
        StackUpdate deployment = StackUpdates.active(state, service);
        String name = DisplayFormat.serviceName(service);
        UpdateConfig config = isRollingBack(service)
                ? service.getSpec().getRollback()
                : service.getSpec().getUpdate();
        // A spec cannot tell an explicit "pause" from the default, so the request lists those services.
        return deployment != null
                && deployment.getAppliedList().contains(name)
                && !deployment.getRequest().getKeepFailedServicesList().contains(name)
                && config.getFailureAction() == FailureAction.PAUSE
                && config.getMaxFailureRatio() == 0;
    }

    private static boolean isRunnable(Task task) {
        return task.getDesiredStateValue() <= TaskState.RUNNING_VALUE;
    }

    /** Returns the runnable task to keep: one that is up to date, preferably running, or else the newest such. */
    private static @Nullable Task upToDate(ClusterState state, Service service, List<Task> tasks) {
        Task best = null;
        for (Task task : tasks) {
            if (!isRunnable(task) || TaskStates.isTerminal(task) || TaskFreshness.isDirty(state, service, task)) {
                continue;
            }
            if (task.getStatus().getState() == TaskState.RUNNING) {
                return task;
            }
            best = task;
        }
        return best;
    }

    private static @Nullable Task best(List<Task> runnable) {
        for (Task task : runnable) {
            if (task.getStatus().getState() == TaskState.RUNNING) {
                return task;
            }
        }
        return runnable.isEmpty() ? null : runnable.getLast();
    }

    /** Returns whether a task keeps running although its service's constraints have changed. */
    private static boolean hasOutdatedConstraints(ClusterState state, Service service, Task task) {
        return isRunnable(task)
                && !TaskStates.isTerminal(task)
                && !task.getSpec()
                        .getPlacement()
                        .getConstraintsList()
                        .equals(service.getSpec().getTask().getPlacement().getConstraintsList())
                && !TaskFreshness.isDirty(state, service, task);
    }

    private boolean isDirty(ClusterState state, Service service, List<Task> tasks) {
        if (tasks.size() == 1 && isRunnable(tasks.getFirst())) {
            return TaskFreshness.isDirty(state, service, tasks.getFirst());
        }
        List<Task> runnable = tasks.stream().filter(Updater::isRunnable).toList();
        if (runnable.isEmpty()) {
            // An update replaces even a terminated task that may not be restarted.
            Task last = tasks.isEmpty() ? null : restarts.lastServingTask(state, service, tasks);
            return last != null
                    && last.getDesiredState() != TaskState.REMOVE
                    && TaskFreshness.isDirty(state, service, last);
        }
        return (runnable.size() > 1 || TaskFreshness.isDirty(state, service, runnable.getFirst()))
                && !isHandover(state, service, runnable)
                && !restarts.isUpdateAbandoned(state, service, tasks);
    }

    /** The progress of one update of one service to one version. */
    private final class Run {
        final Version version;
        final Set<SlotKey> toDo = new LinkedHashSet<>();
        /** Tasks that keep running and have yet to adopt the service's constraints. */
        final Set<String> toConstrain = new LinkedHashSet<>();
        /** In-flight slots, by the ID of the new task. */
        final Map<String, SlotKey> inHand = new LinkedHashMap<>();

        /** The slots that this update has handled, with the ID of the task that it created or kept in each. */
        final Map<SlotKey, String> attempted = new HashMap<>();

        int slotCount;

        @Nullable
        Instant wake;

        private final Duration pause;
        private final Duration monitor;
        private final long parallelism;
        private final UpdateOrder order;
        private final FailureAction failureAction;
        private final float failureRatioMax;
        /** The tasks that this update created, with the time at which each started running. */
        private final Map<String, Instant> updated = new HashMap<>();

        private final Set<String> toCheck = new LinkedHashSet<>();
        private final List<Instant> pausesUntil = new ArrayList<>();
        private final Set<String> failures = new LinkedHashSet<>();

        /** The slots whose new task failed during a deployment, with the ID of that task. */
        private final Map<SlotKey, String> recovering = new LinkedHashMap<>();

        private @Nullable Instant lastDone;
        private boolean hadTurn;

        Run(Service service) {
            boolean back = isRollingBack(service);
            UpdateConfig config =
                    back ? service.getSpec().getRollback() : service.getSpec().getUpdate();
            boolean given =
                    back ? service.getSpec().hasRollback() : service.getSpec().hasUpdate();
            this.version = service.getSpecVersion();
            this.failureAction = config.getFailureAction();
            Duration delay = ProtoTimes.duration(config.getDelay());
            this.pause = failureAction == FailureAction.CONTINUE || delay.compareTo(STARTUP_CHECK_DELAY) > 0
                    ? delay
                    : STARTUP_CHECK_DELAY;
            Duration effective = monitorPeriod(config);
            this.monitor = delay.compareTo(effective) >= 0 ? delay.plusSeconds(1) : effective;
            this.parallelism = !given ? 1 : config.getParallelism() == 0 ? Long.MAX_VALUE : config.getParallelism();
            this.order = config.getOrder();
            this.failureRatioMax = config.getMaxFailureRatio();
        }

        boolean isActive(Service service) {
            return !isPaused(service) && !service.getStopped() && version.equals(service.getSpecVersion());
        }

        /** A slot is outdated again if the task that it kept lost its node, or the service got other addresses. */
        boolean isDone(ClusterState state, Service service, SlotKey key, List<Task> tasks) {
            String taskId = attempted.get(key);
            if (taskId == null) {
                return false;
            }
            Task task = state.tasks().get(taskId);
            List<Task> deciding = task != null && isRunnable(task) ? List.of(task) : tasks;
            return deciding.stream().anyMatch(each -> isRunnable(each) && !TaskFreshness.isDirty(state, service, each));
        }

        /** Recovers the progress of this update from the state. */
        void resume(ClusterState state, Instant now, Service service, Collection<SlotKey> keys) {
            UpdateStatus status = service.getUpdateStatus();
            if (!isInProgress(service) || !status.hasStartedAt()) {
                return;
            }
            Instant startedAt = ProtoTimes.instant(status.getStartedAt());
            for (SlotKey key : keys) {
                List<Task> tasks = slots.tasks(state, key);
                Task serving = upToDate(state, service, tasks);
                // A task that is newer than an up-to-date one belongs to a move, which is not part of the update.
                Task newest = serving != null || tasks.isEmpty() ? serving : tasks.getLast();
                // A task that was told to stop was abandoned, so its slot is still pending. Without task history, a
                // task that is not running yet may be alone in its slot, like one added by scaling. It counts as
                // in flight, which errs on the side of the parallelism limit.
                boolean attempt = newest != null && (isRunnable(newest) || TaskStates.terminatedOnItsOwn(newest));
                if (newest != null
                        && attempt
                        && !TaskStates.createdAt(newest).isBefore(startedAt)
                        && !TaskFreshness.isDirty(state, service, newest)) {
                    resume(state, now, key, newest);
                }
                if (isJudged(state, service)) {
                    tasks.stream()
                            .filter(task -> TaskStates.terminatedOnItsOwn(task)
                                    && !TaskStates.createdAt(task).isBefore(startedAt)
                                    && !TaskFreshness.isDirty(state, service, task))
                            .forEach(task -> recordFailure(state, task, now));
                }
            }
        }

        /**
         * Marks the slots as in flight that got a new task after the update had completed. Slots can be outdated that
         * late, for example on a node that was down, and the parallelism applies to them too.
         */
        void resumeAfterCompletion(ClusterState state, Service service) {
            if (isInProgress(service) || !service.getUpdateStatus().hasCompletedAt()) {
                return;
            }
            Instant completedAt = ProtoTimes.instant(service.getUpdateStatus().getCompletedAt());
            slots.forEach(state, service.getId(), (key, tasks) -> {
                Task task = upToDate(state, service, tasks);
                if (task != null
                        && task.getStatus().getStateValue() < TaskState.RUNNING_VALUE
                        && (toDo.contains(key) || !TaskStates.createdAt(task).isBefore(completedAt))) {
                    toDo.remove(key);
                    inHand.put(task.getId(), key);
                }
            });
        }

        private void resume(ClusterState state, Instant now, SlotKey key, Task task) {
            updated.put(task.getId(), Instant.MAX);
            Instant changedAt = TaskStates.statusTime(task);
            if (task.getStatus().getStateValue() < TaskState.RUNNING_VALUE) {
                inHand.put(task.getId(), key);
                return;
            }
            attempted.put(key, task.getId());
            lastDone = lastDone == null || lastDone.isBefore(changedAt) ? changedAt : lastDone;
            if (task.getStatus().getState() == TaskState.RUNNING) {
                updated.put(task.getId(), changedAt);
                if (changedAt.plus(pause).isAfter(now)) {
                    pausesUntil.add(changedAt.plus(pause));
                }
            } else if (TaskStates.terminatedOnItsOwn(task)
                    && !changedAt.isAfter(TaskStates.createdAt(task).plus(monitor))) {
                recordFailure(state, task, now);
            }
        }

        private void recordFailure(ClusterState state, Task task, Instant now) {
            Service service = state.services().get(task.getServiceId());
            if (service == null) {
                return;
            } else if (!isJudged(state, service)) {
                if (!isExcused(state, task, now)) {
                    failures.add(task.getId());
                }
            } else if (!ComposeBehaviour.hasFinished(service, task)) {
                recovering.put(SlotKey.of(service, task), task.getId());
            }
        }

        /** Watches the replacement of a failed task, and returns whether its slot no longer holds the update back. */
        private boolean hasRecovered(ClusterState state, Instant now, Service service, SlotKey key, String failedId) {
            List<Task> tasks = slots.tasks(state, key);
            if (tasks.stream().allMatch(task -> task.getDesiredState() == TaskState.REMOVE)
                    || (TaskStates.isGlobal(service) && !mayHaveTask(state, service, key))
                    || tasks.stream()
                            .anyMatch(task -> ComposeBehaviour.hasFinished(service, task)
                                    && !TaskFreshness.isDirty(state, service, task))) {
                return true;
            }
            Task replacement = upToDate(state, service, tasks);
            if (replacement == null) {
                if (!isJudged(state, service)) {
                    failures.add(failedId);
                }
                return false;
            }
            boolean runs = replacement.getStatus().getState() == TaskState.RUNNING;
            updated.putIfAbsent(replacement.getId(), runs ? TaskStates.statusTime(replacement) : Instant.MAX);
            return runs && !TaskStates.statusTime(replacement).plus(monitor).isAfter(now);
        }

        /** Observes a task change; returns whether it affects this update. */
        boolean observe(Event<Task> event, ClusterState state) {
            String id = event.id();
            boolean matters = inHand.containsKey(id);
            if (matters) {
                toCheck.add(id);
            }
            Task before = event.before();
            Task after = event.after();
            Instant runsSince = updated.get(id);
            if (runsSince == null || before == null || after == null) {
                return matters;
            }
            Instant at = ProtoTimes.instant(after.getMeta().getUpdatedAt());
            if (after.getStatus().getState() == TaskState.RUNNING
                    && before.getStatus().getState() != TaskState.RUNNING) {
                updated.put(id, at);
            } else if (TaskStates.terminatedOnItsOwn(after)
                    && !TaskStates.isTerminal(before)
                    && isRunnable(before)
                    && (runsSince.equals(Instant.MAX) || !at.isAfter(runsSince.plus(monitor)))) {
                recordFailure(state, after, at);
                return true;
            }
            return matters;
        }

        /** Advances the update as far as possible; returns whether it has finished. */
        boolean advance(Transaction transaction, Instant now, Service service) {
            wake = null;
            boolean firstTurn = !hadTurn;
            hadTurn = true;
            recovering
                    .entrySet()
                    .removeIf(slot -> hasRecovered(transaction.state(), now, service, slot.getKey(), slot.getValue()));
            if (exceedsFailureRatio()) {
                applyFailureAction(transaction, now, service);
                return true;
            }
            for (String id : List.copyOf(toCheck)) {
                checkInFlight(transaction, now, id);
            }
            toCheck.clear();
            if (!constrain(transaction, service)) {
                wake = now;
                return false;
            }
            if (!recovering.isEmpty()) {
                wake = now.plus(RECOVERY_CHECK_INTERVAL);
                return false;
            }
            pausesUntil.removeIf(until -> !until.isAfter(now));
            while (!toDo.isEmpty() && inHand.size() + pausesUntil.size() < parallelism) {
                if (transaction.isFull()) {
                    wake = now;
                    return false;
                }
                SlotKey key = toDo.iterator().next();
                toDo.remove(key);
                begin(transaction, now, service, key);
            }
            if (!toDo.isEmpty() || !inHand.isEmpty() || awaitReplaced(transaction.state(), service)) {
                wakeAfterPauses();
                return false;
            }
            Instant end = lastDone == null || failureAction == FailureAction.CONTINUE ? now : lastDone.plus(monitor);
            // The allocator has yet to see the new spec, and may outdate the kept tasks with other ports or addresses.
            if (end.isAfter(now) || (firstTurn && !attempted.isEmpty())) {
                wake = end.isAfter(now) ? end : now;
                return false;
            }
            complete(transaction, now, service.getId());
            return true;
        }

        /** Copies the service's constraints to the kept tasks; returns false if the transaction filled up first. */
        private boolean constrain(Transaction transaction, Service service) {
            Iterator<String> ids = toConstrain.iterator();
            while (ids.hasNext()) {
                if (transaction.isFull()) {
                    return false;
                }
                Task task = transaction.state().tasks().get(ids.next());
                ids.remove();
                if (task != null && hasOutdatedConstraints(transaction.state(), service, task)) {
                    Task.Builder changed = task.toBuilder();
                    changed.getSpecBuilder()
                            .getPlacementBuilder()
                            .clearConstraints()
                            .addAllConstraints(
                                    service.getSpec().getTask().getPlacement().getConstraintsList());
                    transaction.put(Kind.TASK, changed.build());
                }
            }
            return true;
        }

        /** Returns whether the node of a global service's slot is still eligible for a new task. */
        private static boolean mayHaveTask(ClusterState state, Service service, SlotKey key) {
            Node node = state.nodes().get(key.nodeId());
            return node != null
                    && !TaskStates.evictsTasks(node)
                    && node.getSpec().getAvailability() == NodeSpec.Availability.ACTIVE
                    && HostOptionSupport.fits(service.getSpec().getTask(), node)
                    && Constraints.match(
                            Constraints.of(service.getSpec().getTask().getPlacement()), node);
        }

        private void wakeAfterPauses() {
            for (Instant until : pausesUntil) {
                wake = wake == null || until.isBefore(wake) ? until : wake;
            }
        }

        private void checkInFlight(Transaction transaction, Instant now, String id) {
            Task task = transaction.state().tasks().get(id);
            if (task == null || !isRunnable(task) || task.getStatus().getStateValue() >= TaskState.RUNNING_VALUE) {
                SlotKey key = inHand.remove(id);
                boolean lost = task != null && !isRunnable(task) && !TaskStates.terminatedOnItsOwn(task);
                if (key != null && (lost || !updated.containsKey(id)) && hasOnlyOutdated(transaction.state(), key)) {
                    // The task predates this update, or was lost with its node: the slot has not had its attempt yet.
                    toDo.add(key);
                } else if (key != null && !(task != null && followReplacement(transaction.state(), key, task))) {
                    done(now, key, id);
                }
            }
        }

        /** A companion that was replaced with its provider has not been tried yet, so its replacement is watched. */
        private boolean followReplacement(ClusterState state, SlotKey key, Task task) {
            Service service = state.services().get(key.serviceId());
            if (service == null
                    || task.getNetworkTaskId().isEmpty()
                    || isRunnable(task)
                    || TaskStates.terminatedOnItsOwn(task)) {
                return false;
            }
            Task next = upToDate(state, service, slots.tasks(state, key));
            if (next == null || next.getStatus().getState() == TaskState.RUNNING) {
                return false;
            }
            updated.put(next.getId(), Instant.MAX);
            inHand.put(next.getId(), key);
            return true;
        }

        private boolean hasOnlyOutdated(ClusterState state, SlotKey key) {
            Service service = state.services().get(key.serviceId());
            List<Task> runnable =
                    slots.tasks(state, key).stream().filter(Updater::isRunnable).toList();
            return service != null && !runnable.isEmpty() && upToDate(state, service, runnable) == null;
        }

        private void done(Instant now, SlotKey key, String taskId) {
            attempted.put(key, taskId);
            lastDone = now;
            if (!pause.isZero()) {
                pausesUntil.add(now.plus(pause));
            }
        }

        private void begin(Transaction transaction, Instant now, Service service, SlotKey key) {
            ClusterState state = transaction.state();
            List<Task> tasks = slots.tasks(state, key);
            if (!isDirty(state, service, tasks)
                    || (TaskStates.isGlobal(service) && !mayHaveTask(state, service, key))) {
                return;
            }
            Service current = markUpdating(transaction, now, service);
            List<Task> runnable = tasks.stream().filter(Updater::isRunnable).toList();
            Task kept = upToDate(state, service, runnable);
            boolean stopFirst = order != UpdateOrder.START_FIRST || NetworkModes.requiresStopFirst(state, service);
            if (kept == null) {

                // For start-first, one task left by earlier unfinished updates keeps serving until the new one runs.
                stopOthers(transaction, runnable, stopFirst ? null : best(runnable));
                Task made =
                        slots.create(transaction, now, current, key, stopFirst ? TaskState.READY : TaskState.RUNNING);
                updated.put(made.getId(), Instant.MAX);
                inHand.put(made.getId(), key);
                return;
            }
            boolean runs = kept.getStatus().getState() == TaskState.RUNNING;
            if (runs || stopFirst) {
                stopOthers(transaction, runnable, kept);
            }
            if (runs) {
                done(now, key, kept.getId());
            } else {
                inHand.put(kept.getId(), key);
            }
        }

        /**
         * Marks slots as in flight whose task failed before its turn and already has an up-to-date replacement that is
         * not running yet; returns whether there are any.
         */
        private boolean awaitReplaced(ClusterState state, Service service) {
            Service current = state.services().get(service.getId());
            if (current == null || !isInProgress(current)) {
                // No update awaits completion, and a task that stays pending would block later slots.
                return false;
            }
            for (SlotKey key : slots.of(service.getId())) {
                if (slots.size(key) > 1 && !attempted.containsKey(key)) {
                    Task made = upToDate(state, service, slots.tasks(state, key));
                    if (made != null && made.getStatus().getStateValue() < TaskState.RUNNING_VALUE) {
                        inHand.put(made.getId(), key);
                    }
                }
            }
            return !inHand.isEmpty();
        }

        private Service markUpdating(Transaction transaction, Instant now, Service service) {
            Service current = transaction.state().services().get(service.getId());
            if (current == null || current.hasUpdateStatus()) {
                return current == null ? service : current;
            }
            return transaction.put(
                    Kind.SERVICE,
                    current.toBuilder()
                            .setUpdateStatus(UpdateStatus.newBuilder()
                                    .setState(UpdateState.UPDATING)
                                    .setStartedAt(ProtoTimes.timestamp(now))
                                    .setMessage("update in progress"))
                            .build());
        }

        private boolean exceedsFailureRatio() {
            return failureAction != FailureAction.CONTINUE
                    && !failures.isEmpty()
                    && (float) failures.size() / Math.max(1, slotCount) > failureRatioMax;
        }

        private void applyFailureAction(Transaction transaction, Instant now, Service service) {
            String task = failures.stream().reduce((first, second) -> second).orElse("");
            String reason = " due to failure or early termination of task " + task;
            boolean back = isRollingBack(service);
            String gone = failureAction == FailureAction.ROLLBACK && service.hasPreviousSpec()
                    ? Lookups.missingReference(transaction.state(), service.getPreviousSpec())
                    : null;
            Service.Builder changed = service.toBuilder();
            UpdateStatus.Builder status = changed.getUpdateStatusBuilder();
            if (!status.hasStartedAt()) {
                status.setStartedAt(ProtoTimes.timestamp(now));
            }
            if (back) {
                status.setState(UpdateState.ROLLBACK_PAUSED).setMessage("rollback paused" + reason);
            } else if (failureAction == FailureAction.ROLLBACK && service.hasPreviousSpec() && gone == null) {
                status.setState(UpdateState.ROLLBACK_STARTED).setMessage("update rolled back" + reason);
                RenamedVolumes.returnToPrevious(transaction.state(), changed)
                        .clearPreviousSpec()
                        .clearPreviousSpecVersion();
                keepRestrictions(transaction.state(), service, changed);
            } else {
                String obstacle = gone == null
                        ? ""
                        : "; it cannot be rolled back because " + gone + " of the previous spec no longer exists";
                status.setState(UpdateState.PAUSED).setMessage("update paused" + reason + obstacle);
            }
            transaction.put(Kind.SERVICE, changed.build());
        }

        private static void keepRestrictions(ClusterState state, Service failed, Service.Builder restored) {
            String name = DisplayFormat.serviceName(failed);
            KeptRestrictions kept = KeptRestrictions.of(state, Map.of(name, failed), Map.of(name, restored.build()));
            if (!kept.notes().isEmpty()) {
                restored.setSpec(Objects.requireNonNull(kept.services().get(name))
                                .getSpec())
                        .setSpecVersion(failed.getMeta().getVersion());
                restored.getUpdateStatusBuilder()
                        .setMessage(restored.getUpdateStatus().getMessage() + "; "
                                + kept.notes().getFirst());
            }
        }

        private void complete(Transaction transaction, Instant now, String serviceId) {
            Service service = transaction.state().services().get(serviceId);
            if (service == null) {
                return;
            }
            UpdateStatus.Builder status = service.getUpdateStatus().toBuilder();
            switch (status.getState()) {
                case UPDATING -> status.setState(UpdateState.COMPLETED).setMessage("update completed");
                case ROLLBACK_STARTED ->
                    status.setState(UpdateState.ROLLBACK_COMPLETED).setMessage("rollback completed");
                default -> {
                    return;
                }
            }
            transaction.put(
                    Kind.SERVICE,
                    service.toBuilder()
                            .setUpdateStatus(status.setCompletedAt(ProtoTimes.timestamp(now)))
                            .build());
        }
    }
}
