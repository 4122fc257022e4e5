package io.skep.control.service.scheduler;

import io.skep.control.data.volume.MountStorage;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.model.Loop;
import io.skep.control.model.NetworkGroups;
import io.skep.control.model.NetworkModes;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.control.service.orchestrator.TaskReplacer;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the tasks that share a network namespace together.
 *
 * <p>It replaces a companion whose provider's task is gone. Its turn comes before the orchestrators', so that no
 * restart policy applies. It also replaces a provider if a waiting companion could run with it on another node, unless
 * that would leave data behind.
 */
public final class CompanionSupervisor implements Loop {
    /** Looking for a better node reads all nodes, so changes are collected for this long. */
    private static final Duration RELOCATION_DELAY = Duration.ofSeconds(1);

    private final TaskReplacer replacer;
    /** The desired companions of each provider's task. */
    private final Map<String, Set<String>> joined = new HashMap<>();

    private final Set<String> waiting = new TreeSet<>();
    private final SequencedSet<String> companionsToCheck = new LinkedHashSet<>();
    private final SequencedSet<String> providersToCheck = new LinkedHashSet<>();
    private boolean placementChanged = true;
    private @Nullable Instant relocateAt;

    public CompanionSupervisor(ClusterState state, TaskReplacer replacer) {
        this.replacer = replacer;
        state.tasks().values().stream()
                .filter(task -> NetworkModes.isCompanion(task.getSpec()))
                .forEach(task -> track(task, TaskStates.isDesired(task)));
    }

    private void track(Task task, boolean desired) {
        if (desired && task.getNodeId().isEmpty()) {
            waiting.add(task.getId());
        } else {
            waiting.remove(task.getId());
        }
        String providerId = task.getNetworkTaskId();
        if (providerId.isEmpty()) {
            return;
        }
        if (desired) {
            joined.computeIfAbsent(providerId, _ -> new TreeSet<>()).add(task.getId());
            companionsToCheck.add(task.getId());
        } else {
            joined.computeIfPresent(providerId, (_, ids) -> ids.remove(task.getId()) && ids.isEmpty() ? null : ids);
            providersToCheck.add(providerId);
        }
    }

    @Override
    public void observe(Event<?> event, ClusterState state) {
        if (event.object() instanceof Task task) {
            if (NetworkModes.isCompanion(task.getSpec())) {
                track(task, event.after() != null && TaskStates.isDesired(task));
            }
            companionsToCheck.addAll(joined.getOrDefault(task.getId(), Set.of()));
            placementChanged |= event.before() == null || event.after() == null || TaskStates.isTerminal(task);
            return;
        }
        Event<Node> node = event.as(Kind.NODE);
        if (node == null) {
            placementChanged |= event.kind() == Kind.SERVICE || event.kind() == Kind.VOLUME;
        } else if (Nodes.affectsPlacement(node)) {
            placementChanged = true;
            if (!joined.isEmpty() && TaskStates.evictsTasks(node.after())) {
                state.tasksOfNode(node.id())
                        .forEach(task -> companionsToCheck.addAll(joined.getOrDefault(task.getId(), Set.of())));
            }
        }
    }

    @Override
    public void act(Transaction transaction, Instant now) {
        while (!companionsToCheck.isEmpty() && !transaction.isFull()) {
            Task task = transaction.state().tasks().get(companionsToCheck.removeFirst());
            if (task != null && hasLostProvider(transaction.state(), task)) {
                replace(transaction, now, task);
            }
        }
        while (!providersToCheck.isEmpty() && !transaction.isFull()) {
            Task task = transaction.state().tasks().get(providersToCheck.removeFirst());
            if (task != null) {
                endStay(transaction, now, NetworkModes.namespaceOwner(transaction.state(), task));
            }
        }
        if (waiting.isEmpty()) {
            relocateAt = null;
        } else if (relocateAt != null && !relocateAt.isAfter(now)) {
            relocateAt = relocate(transaction, now) ? null : now;
        } else if (relocateAt == null && placementChanged) {
            relocateAt = now.plus(RELOCATION_DELAY);
        }
        placementChanged = false;
    }

    private static boolean hasLostProvider(ClusterState state, Task task) {
        if (!TaskStates.isDesired(task) || TaskStates.isTerminal(task)) {
            // A node stops a companion when the provider exits, and may report the two in either order.
            return TaskStates.isDesired(task) && task.getStatus().getState() == TaskState.SHUTDOWN;
        }
        Task provider = state.tasks().get(task.getNetworkTaskId());
        return provider == null || !NetworkModes.isLive(provider) || TaskStates.isEvicted(state, provider);
    }

    /** Replaces a provider that stayed on its drained node only for the volume of a companion that has now stopped. */
    private void endStay(Transaction transaction, Instant now, Task provider) {
        if (NetworkModes.isLive(provider) && TaskStates.isEvicted(transaction.state(), provider)) {
            replace(transaction, now, provider);
        }
    }

    private void replace(Transaction transaction, Instant now, Task task) {
        ClusterState state = transaction.state();
        Service service = state.services().get(task.getServiceId());
        if (service != null && TaskStates.isGlobal(service) && TaskStates.isEvicted(state, task)) {
            TaskStates.raiseDesiredState(transaction, task, TaskState.SHUTDOWN);
        } else {
            replacer.replace(transaction, now, task);
        }
    }

    /** Returns false if the transaction filled up first. */
    private boolean relocate(Transaction transaction, Instant now) {
        ClusterState state = transaction.state();
        NetworkGroups groups = new NetworkGroups(state);
        Set<String> seen = new HashSet<>();
        for (String id : waiting) {
            Task task = state.tasks().get(id);
            Task root = task == null ? null : groups.root(task);
            if (transaction.isFull()) {
                return false;
            } else if (root != null && seen.add(root.getId()) && hasBetterNode(state, groups, root)) {
                replacer.replace(transaction, now, root);
            }
        }
        return true;
    }

    private static boolean hasBetterNode(ClusterState state, NetworkGroups groups, Task root) {
        Service service = state.services().get(root.getServiceId());
        if (service == null
                || !NetworkModes.isLive(root)
                || TaskStates.evictsTasks(state.nodes().get(root.getNodeId()))
                || TaskFreshness.isDirty(state, service, root)
                || !VolumePlacement.of(state, root).ownerId().isEmpty()
                || NetworkModes.inNamespace(state, root).stream().anyMatch(task -> hasLocalData(state, task))) {
            return false;
        }
        List<Task> companions = groups.companions(root);
        GroupFit fit = new GroupFit(state, root, companions);
        long here = Math.max(
                fit.count(root.getNodeId()),
                companions.stream().filter(NetworkModes::isLive).count());
        return here < companions.size() && fit.best() > here;
    }

    /** Returns whether a task has started, and has data that its replacement on another node would not find. */
    private static boolean hasLocalData(ClusterState state, Task task) {
        return task.getStatus().getStateValue() >= TaskState.STARTING_VALUE
                && !MountStorage.leftBehind(state, task).isEmpty();
    }

    @Override
    public @Nullable Instant nextWake() {
        return relocateAt;
    }
}
