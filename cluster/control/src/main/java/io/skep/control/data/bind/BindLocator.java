package io.skep.control.data.bind;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.control.data.pin.UnusedPins;
import io.skep.control.model.Loop;
import io.skep.control.model.TaskStates;
import io.skep.control.model.TaskWaits;
import io.skep.control.service.orchestrator.TaskReplacer;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.BindSource;
import io.skep.wire.BindSource.Presence;
import io.skep.wire.DataRecord;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Records which nodes have the sources of bind mounts.
 *
 * <p>The facts come from the survey of a service's command, and from tasks: one that runs has found its sources, and
 * one that is rejected names a missing one. The latter is replaced at once. That also covers Docker Engines and nodes
 * that join later, which no survey reaches. While a task is pending for a source, the nodes that lack it are tried
 * again every {@link #RETRY_INTERVAL}.
 *
 * <p>A node's entry is removed with the last service that needs it, except for up to {@value #SOURCES_MAX} sources that
 * were created there. This loop ignores the transaction's budget, because the scheduler must not get ahead of it.
 */
public final class BindLocator implements Loop {
    static final Duration RETRY_INTERVAL = Duration.ofSeconds(30);

    private static final int SOURCES_MAX = 1000;

    private final TaskReplacer replacer;
    private final BiPredicate<ClusterState, Task> isMisplaced;
    private final List<VolumeSurvey.Path> surveyed = new ArrayList<>();
    private final Set<String> tasksToCheck = new LinkedHashSet<>();
    private final Set<String> pendingTasks = new TreeSet<>();
    private boolean servicesChanged;
    private @Nullable Instant retryAt;

    /** @param isMisplaced whether a task that waits on its node for the files of a host path must be placed again */
    public BindLocator(ClusterState state, TaskReplacer replacer, BiPredicate<ClusterState, Task> isMisplaced) {
        this.isMisplaced = isMisplaced;
        this.replacer = replacer;
        state.services().values().forEach(service -> checkTasks(state, service));
    }

    @Override
    public void surveyed(VolumeSurvey survey) {
        surveyed.addAll(survey.getPathsList());
    }

    private void checkTasks(ClusterState state, Service service) {
        if (!BindSources.relevantTo(service.getSpec()).isEmpty()) {
            state.tasksOfService(service.getId()).stream()
                    .filter(task -> !TaskStates.isTerminal(task))
                    .map(Task::getId)
                    .sorted()
                    .forEach(tasksToCheck::add);
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        Event<Service> service = event.as(Kind.SERVICE);
        if (service != null && !paths(service.before()).equals(paths(service.after()))) {
            servicesChanged |= !paths(service.before()).isEmpty();
            checkTasks(state, service.object());
        }
        if (event.after() instanceof DataRecord data) {
            data.getHasFilesMap().keySet().stream()
                    .sorted()
                    .flatMap(nodeId -> state.tasksOfNode(nodeId).stream())
                    .filter(BindLocator::waitsForFiles)
                    .map(Task::getId)
                    .forEach(tasksToCheck::add);
        }
        if (event.after() instanceof Task task
                && event.before() instanceof Task before
                && !task.getStatus().equals(before.getStatus())
                && (waitsForFiles(task) || !BindSources.of(state, task).isEmpty())) {
            tasksToCheck.add(task.getId());
        }
    }

    private static Set<String> paths(@Nullable Service service) {
        return service == null ? Set.of() : BindSources.relevantTo(service.getSpec());
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        surveyed.forEach(found -> record(transaction, found));
        surveyed.clear();
        for (String id : tasksToCheck) {
            Task task = transaction.state().tasks().get(id);
            if (task != null) {
                check(transaction, now, task);
            }
        }
        tasksToCheck.clear();
        if (servicesChanged) {
            servicesChanged = false;
            forgetUnused(transaction);
        }
        if (retryAt != null && !retryAt.isAfter(now)) {
            retry(transaction);
            retryAt = null;
        }
        if (retryAt == null && !pendingTasks.isEmpty()) {
            retryAt = now.plus(RETRY_INTERVAL);
        }
    }

    private static void record(Transaction transaction, VolumeSurvey.Path found) {
        String path = found.getPath();
        boolean inUse = transaction.state().tasksOfNode(found.getNodeId()).stream()
                .anyMatch(task -> task.getDesiredState() != TaskState.REMOVE
                        && BindSources.of(task.getSpec()).contains(path));
        BindSources.change(transaction, found.getNodeId(), path, source -> {
            source.setShared(found.getShared());
            if (found.getExists()) {
                source.setPresence(Presence.PRESENT).setSeen(true);
            } else if (!inUse) {
                source.setPresence(Presence.MISSING).clearSeen().clearCreated();
            } else if (source.getPresence() == Presence.UNKNOWN) {
                // Otherwise the survey may be older than the task that has created the path.
                source.setPresence(Presence.MISSING);
            }
        });
    }

    private void check(Transaction transaction, Instant now, Task task) {
        TaskState state = task.getStatus().getState();
        String missing = BindSources.missingIn(transaction.state(), task, task.getStatus());
        if (isPendingForSource(task)) {
            pendingTasks.add(task.getId());
        } else if (waitsForFiles(task) && isMisplaced.test(transaction.state(), task)) {
            withdraw(transaction, now, task);
        } else if (state == TaskState.RUNNING || state == TaskState.COMPLETE) {
            for (String path : BindSources.of(transaction.state(), task)) {
                BindSources.change(
                        transaction,
                        task.getNodeId(),
                        path,
                        source -> source.setPresence(Presence.PRESENT).setSeen(true));
            }
        } else if (missing != null) {
            // Another task's creation must not be undone by one that was assigned before it.
            BindSources.change(transaction, task.getNodeId(), missing, source -> {
                if (source.getPresence() != Presence.CREATING) {
                    source.setPresence(Presence.MISSING);
                }
            });
            if (state == TaskState.SHUTDOWN) {
                withdraw(transaction, now, task);
            }
        }
    }

    private static boolean waitsForFiles(Task task) {
        return task.getStatus().getState() == TaskState.PREPARING
                && TaskStates.isDesired(task)
                && task.getSlot() != 0
                && !task.hasOneOff()
                && TaskWaits.waitsFor(task, WaitingReason.HOST_PATH_DATA);
    }

    private static boolean isPendingForSource(@Nullable Task task) {
        return task != null
                && TaskStates.isDesired(task)
                && task.getStatus().getState() == TaskState.PENDING
                && TaskWaits.waitsFor(task, WaitingReason.BIND_SOURCE);
    }

    /** Replaces a task that never had a container, and leaves no trace of it in the history or in new volumes. */
    private void withdraw(Transaction transaction, Instant now, Task task) {
        if (TaskStates.isDesired(task)) {
            replacer.replace(transaction, now, task);
        }
        Task stopped = transaction.state().tasks().get(task.getId());
        if (stopped != null) {
            TaskStates.raiseDesiredState(transaction, stopped, TaskState.REMOVE);
        }
        UnusedPins.free(
                transaction,
                task,
                (_, tasks) -> tasks.stream()
                        .allMatch(
                                other -> BindSources.missingIn(transaction.state(), other, other.getStatus()) != null));
    }

    private void retry(Transaction transaction) {
        ClusterState state = transaction.state();
        pendingTasks.removeIf(id -> !isPendingForSource(state.tasks().get(id)));
        for (String id : pendingTasks) {
            Task task = state.tasks().get(id);
            for (String path : task == null ? List.<String>of() : BindSources.of(state, task)) {
                for (Node node : state.nodes().values()) {
                    boolean candidate = task != null
                            && (task.getNodeId().isEmpty() || task.getNodeId().equals(node.getId()));
                    if (candidate && BindSources.on(node, path).getPresence() == Presence.MISSING) {
                        BindSources.change(transaction, node.getId(), path, BindSource.Builder::clearPresence);
                    }
                }
            }
        }
    }

    /** Reads all services and nodes; it runs only when a service stops needing a path. */
    private static void forgetUnused(Transaction transaction) {
        Set<String> used = new HashSet<>();
        for (Service service : transaction.state().services().values()) {
            used.addAll(BindSources.relevantTo(service.getSpec()));
            used.addAll(BindSources.relevantTo(service.getPreviousSpec()));
        }
        for (Node node : transaction.state().nodes().values()) {
            List<BindSource> kept = node.getBindSourcesList().stream()
                    .filter(source -> used.contains(source.getPath())
                            || (source.getCreated() && source.getSeen() && node.getBindSourcesCount() <= SOURCES_MAX))
                    .toList();
            if (kept.size() < node.getBindSourcesCount()) {
                BindSources.put(transaction, node, kept);
            }
        }
    }

    @Override
    public @Nullable Instant nextWake() {
        return retryAt;
    }
}
