package io.skep.control.model;

import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Pairs the slots of replicated companions with those of their replicated providers, in one state. The paired slots
 * form a group, whose tasks must run on one node. A global provider has no group, because it does not move.
 *
 * <p>A slot stays with the provider's slot that its task has joined. Otherwise it gets the slot with its own number if
 * that is unpaired, or else the one with the fewest pairs. Each service is read once, on demand.
 */
public final class NetworkGroups {
    static final Comparator<Task> OLDEST_FIRST =
            Comparator.comparing(TaskStates::createdAt).thenComparing(Task::getId);

    /**
     * The pairs of one companion service.
     *
     * @param providerSlots by the companion's slot
     * @param companions the companion's tasks, by the provider's slot
     */
    private record Pairs(Map<Long, Long> providerSlots, Map<Long, List<Task>> companions) {
        void add(Task companion, long providerSlot) {
            providerSlots.put(companion.getSlot(), providerSlot);
            companions.computeIfAbsent(providerSlot, _ -> new ArrayList<>()).add(companion);
        }

        int count(long providerSlot) {
            return companions.getOrDefault(providerSlot, List.of()).size();
        }
    }

    private final ClusterState state;
    private final Map<String, SortedMap<Long, Task>> slotsByService = new HashMap<>();
    private final Map<List<String>, Pairs> pairsByServices = new HashMap<>();

    public NetworkGroups(ClusterState state) {
        this.state = state;
    }

    /** Returns the task in the provider's slot that a companion is paired with, or null. It may have terminated. */
    public @Nullable Task provider(Task companion) {
        Service provider = NetworkModes.provider(state, companion.getSpec());
        if (provider == null || !provider.getSpec().hasReplicated()) {
            return null;
        }
        Long slot = pairs(companion.getServiceId(), provider).providerSlots().get(companion.getSlot());
        return slot == null ? null : slots(provider.getId()).get(slot);
    }

    /** Returns the task that decides the node of a task's group: the last provider in its chain, or the task itself. */
    public Task root(Task task) {
        // An automatic rollback is not validated, and can close a cycle.
        Set<String> seen = new HashSet<>(Set.of(task.getServiceId()));
        Task root = task;
        for (Task next = provider(task); next != null && seen.add(next.getServiceId()); next = provider(next)) {
            root = next;
        }
        return root;
    }

    /** Returns the direct and indirect companions of a task's slot, each with its service's current spec. */
    public List<Task> companions(Task task) {
        List<Task> group = new ArrayList<>(List.of(task));
        for (int i = 0; i < group.size(); i++) {
            Task member = group.get(i);
            Service provider = state.services().get(member.getServiceId());
            if (provider == null || !provider.getSpec().hasReplicated()) {
                continue;
            }
            for (Service service : state.companionsOf(DisplayFormat.serviceName(provider))) {
                if (!TaskStates.isGlobal(service) && !service.getId().equals(task.getServiceId())) {
                    pairs(service.getId(), provider)
                            .companions()
                            .getOrDefault(member.getSlot(), List.of())
                            .forEach(companion -> group.add(withCurrentSpec(companion)));
                }
            }
        }
        return group.subList(1, group.size());
    }

    /** Returns the desired tasks of a task's group, each with its service's current spec; none if it has no group. */
    public List<Task> members(Task task) {
        if (!NetworkModes.sharesNamespace(state, task)) {
            return List.of();
        }
        Task root = root(task);
        return Stream.concat(Stream.of(withCurrentSpec(root)), companions(root).stream())
                .filter(TaskStates::isDesired)
                .toList();
    }

    private Task withCurrentSpec(Task task) {
        Service service = state.services().get(task.getServiceId());
        return service == null
                ? task
                : task.toBuilder().setSpec(service.getSpec().getTask()).build();
    }

    private Pairs pairs(String companionId, Service provider) {
        return pairsByServices.computeIfAbsent(
                List.of(companionId, provider.getId()), _ -> pair(companionId, provider.getId()));
    }

    private Pairs pair(String companionId, String providerId) {
        Pairs pairs = new Pairs(new HashMap<>(), new HashMap<>());
        Set<Long> offered = slots(providerId).keySet();
        List<Task> unjoined = new ArrayList<>();
        for (Task task : slots(companionId).values()) {
            // The completed task of a job stays desired.
            if (!TaskStates.isDesired(task)
                    || (task.getDesiredState() == TaskState.COMPLETE && TaskStates.isTerminal(task))) {
                continue;
            }
            Task joined = state.tasks().get(task.getNetworkTaskId());
            if (joined != null && joined.getServiceId().equals(providerId) && offered.contains(joined.getSlot())) {
                pairs.add(task, joined.getSlot());
            } else {
                unjoined.add(task);
            }
        }
        List<Task> unpaired = new ArrayList<>();
        for (Task task : unjoined) {
            if (offered.contains(task.getSlot()) && pairs.count(task.getSlot()) == 0) {
                pairs.add(task, task.getSlot());
            } else {
                unpaired.add(task);
            }
        }
        PriorityQueue<Long> leastPaired = new PriorityQueue<>(
                Comparator.<Long>comparingInt(pairs::count).thenComparing(Comparator.naturalOrder()));
        leastPaired.addAll(offered);
        for (Task task : unpaired) {
            Long slot = leastPaired.poll();
            if (slot != null) {
                pairs.add(task, slot);
                leastPaired.add(slot);
            }
        }
        return pairs;
    }

    /** Returns the newest desired task of each slot, or else its newest task. */
    private SortedMap<Long, Task> slots(String serviceId) {
        return slotsByService.computeIfAbsent(serviceId, _ -> {
            BinaryOperator<Task> current = BinaryOperator.maxBy(
                    Comparator.comparing(TaskStates::isDesired).thenComparing(OLDEST_FIRST));
            SortedMap<Long, Task> slots = new TreeMap<>();
            for (Task task : state.tasksOfService(serviceId)) {
                if (task.getDesiredState() != TaskState.REMOVE) {
                    slots.merge(task.getSlot(), task, current);
                }
            }
            return slots;
        });
    }
}
