package io.skep.control.service.orchestrator;

import io.skep.apitypes.finding.TaskWait;
import io.skep.apitypes.finding.WaitingReason;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.model.Loop;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.service.dependency.Dependency;
import io.skep.control.service.dependency.DependencyCheck;
import io.skep.control.service.dependency.DependencyCheck.Obstacle;
import io.skep.control.service.dependency.DependencyStartup;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the scheduler from assigning tasks whose dependencies are not met, or whose stack a safe update has stopped.
 *
 * <p>Tasks of a service with dependencies are created {@code held}, and the scheduler ignores them until this loop
 * releases them. A replacement stays held through its restart delay, so that the dependencies are checked when it
 * starts. A released task that finds no node is held again if a dependency goes away. Assigned tasks are never touched.
 *
 * <p>Only services with unassigned tasks are tracked, so the loop does nothing in a cluster without dependencies.
 */
public final class StartOrder implements Loop {
    /** How long a service waits for an optional dependency. A new leader waits again. */
    public static final Duration OPTIONAL_WAIT = Duration.ofMinutes(1);

    /**
     * The polling interval for a dependency that its node has not confirmed yet, because confirmation causes no event.
     */
    private static final Duration RECHECK = Duration.ofMillis(500);

    private final NodeLiveness liveness;
    /** For each service with unassigned tasks, the names of the services that its last check read. */
    private final Map<String, Set<String>> waiting = new LinkedHashMap<>();

    /** The inverse of {@link #waiting}. */
    private final Map<String, Set<String>> dependents = new HashMap<>();

    /**
     * When services stop waiting for an optional dependency. Kept until that is met, so later tasks do not wait again.
     */
    private final Map<String, Instant> optionalUntil = new HashMap<>();

    private final SequencedSet<String> toCheck = new LinkedHashSet<>();
    private final Deadlines rechecks = new Deadlines();
    private boolean checkAll;

    public StartOrder(ClusterState state, NodeLiveness liveness) {
        this.liveness = liveness;
        state.services().values().stream().filter(Service::getOrdered).forEach(service -> toCheck.add(service.getId()));
        if (state.stackUpdates().size() > 0) {
            state.tasks().values().stream().filter(Task::getHeld).forEach(task -> toCheck.add(task.getServiceId()));
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Task> task = event.as(Kind.TASK);
        if (task != null) {
            String serviceId = task.object().getServiceId();
            if (task.object().getHeld() || waiting.containsKey(serviceId)) {
                toCheck.add(serviceId);
            }
            checkDependents(task.object().getServiceAnnotations().getName());
        } else if (event.object() instanceof Service service) {
            if (service.getOrdered()) {
                toCheck.add(service.getId());
            }
            checkDependents(DisplayFormat.serviceName(service));
        } else {
            checkAll |= event.kind() == Kind.NODE || event.kind() == Kind.STACK_UPDATE;
        }
    }

    private void checkDependents(String name) {
        if (!dependents.isEmpty()) {
            toCheck.addAll(dependents.getOrDefault(name.toLowerCase(Locale.ROOT), Set.of()));
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        rechecks.takeDue(now, toCheck);
        if (checkAll) {
            checkAll = false;
            toCheck.addAll(waiting.keySet());
        }
        while (!toCheck.isEmpty() && !transaction.isFull()) {
            String id = toCheck.removeFirst();
            forget(id);
            Service service = transaction.state().services().get(id);
            if (service != null) {
                check(transaction, now, service);
            } else {
                optionalUntil.remove(id);
            }
        }
    }

    private void forget(String serviceId) {
        rechecks.remove(serviceId);
        for (String consulted : waiting.getOrDefault(serviceId, Set.of())) {
            dependents.computeIfPresent(consulted, (_, ids) -> ids.remove(serviceId) && ids.isEmpty() ? null : ids);
        }
        waiting.remove(serviceId);
    }

    private void check(Transaction transaction, Instant now, Service service) {
        ClusterState state = transaction.state();
        List<Task> unassigned = state.tasksOfService(service.getId()).stream()
                .filter(task ->
                        TaskStates.isDesired(task) && task.getStatus().getStateValue() < TaskState.ASSIGNED_VALUE)
                .toList();
        if (unassigned.isEmpty() && !optionalUntil.containsKey(service.getId())) {
            return;
        }
        boolean ordered = !Dependency.of(service).isEmpty();
        DependencyCheck dependencies = new DependencyCheck(state, task -> {
            boolean current = liveness.isStatusCurrent(state, task, now);
            boolean usable = current && !DependencyStartup.mustAwait(state, service, task, now);
            if (!usable) {
                rechecks.putIfEarlier(service.getId(), now.plus(RECHECK));
            }
            return usable;
        });
        TaskWait reason = StackUpdates.holdsTasks(state, service)
                ? new TaskWait(WaitingReason.SAFE_UPDATE, "waiting for a safe update to copy or restore the data")
                : reasonToWait(service, dependencies.obstacle(service), now);
        waiting.put(service.getId(), dependencies.consulted());
        for (String consulted : dependencies.consulted()) {
            dependents.computeIfAbsent(consulted, _ -> new LinkedHashSet<>()).add(service.getId());
        }
        for (Task task : unassigned) {
            if (transaction.isFull()) {
                toCheck.add(service.getId());
                return;
            }
            if (task.getStatus().getState() == TaskState.PENDING) {
                holdOrRelease(transaction, now, task, reason, ordered);
            } else if (ordered && !task.getHeld()) {
                // It was created before the service had dependencies, and is not allocated yet.
                transaction.put(Kind.TASK, task.toBuilder().setHeld(true).build());
            }
        }
    }

    /** Returns the status of the service's tasks while they must wait, or {@link TaskWait#NONE}. */
    private TaskWait reasonToWait(Service service, @Nullable Obstacle obstacle, Instant now) {
        if (obstacle == null) {
            optionalUntil.remove(service.getId());
            return TaskWait.NONE;
        }
        if (!obstacle.required()) {
            Instant until = optionalUntil.computeIfAbsent(service.getId(), _ -> now.plus(OPTIONAL_WAIT));
            if (!until.isAfter(now)) {
                return TaskWait.NONE;
            }
            rechecks.putIfEarlier(service.getId(), until);
        }
        return obstacle.asWait();
    }

    private static void holdOrRelease(
            Transaction transaction, Instant now, Task task, TaskWait reason, boolean ordered) {
        boolean held = !reason.isEmpty() || (ordered && task.getDesiredState() == TaskState.READY);
        if (held != task.getHeld()
                || (held && !reason.text().equals(task.getStatus().getErr()))) {
            transaction.put(
                    Kind.TASK, TaskWaits.with(task.toBuilder().setHeld(held).build(), reason, now));
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return rechecks.earliest();
    }
}
