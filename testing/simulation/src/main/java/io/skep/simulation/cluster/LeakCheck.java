package io.skep.simulation.cluster;

import io.skep.control.ControlLoop;
import io.skep.simulation.environment.SimulatedIds;
import io.skep.simulation.invariants.Invariants;
import io.skep.simulation.invariants.TaskPredicates;
import io.skep.store.ClusterState;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig.UpdateOrder;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Checks an idle control plane for leaks: no caller is waiting, and no collection is larger than the cluster warrants.
 *
 * <p>Collections are found by reflection, so new ones are covered automatically.
 */
final class LeakCheck {
    private static final String INVARIANT = "no leaks";
    private static final String MEMORY = "leader cache consistency";
    private static final int SPARE = 40;

    /** The collections of pending requests, which must be empty in an idle cluster. */
    private static final Set<String> EMPTY_AT_REST = Set.of(
            "VersionWatch.waiting",
            "LeaderRuntime.waiting",
            "ManagerMembership.removals",
            "LeaderRuntime.roleChanges",
            "StatusReports.reports",
            "StatusReports.offers",
            "NodeWatch.waiters");

    /** The calls to the leader, which an idle manager makes to report its sessions. */
    private static final String OPEN_CALLS = "CommandRouter.open";

    private static final int OPEN_CALLS_MAX = 4;

    /** The leader's caches, which must match the cluster state exactly. */
    private static final Set<String> FOLLOWS_FROM_STATE = Set.of(
            "SubnetAddressPool.owners",
            "GlobalOrchestrator.globalServices",
            "JobOrchestrator.globalJobs",
            "NetworkAllocator.pools",
            "NetworkAllocator.vniOwners",
            "NodeLiveness.leases",
            "NodeLiveness.downSince",
            "NodeLoads.byId",
            "PortAllocator.owners");

    private record NamedField(String name, Field field) {
        @Nullable
        Object read(Object object) {
            try {
                return field.get(object);
            } catch (IllegalAccessException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    /** The reference fields of each control plane class; cached because reflection dominates the walk. */
    private static final ClassValue<List<NamedField>> FIELDS = new ClassValue<>() {
        @Override
        protected List<NamedField> computeValue(Class<?> concrete) {
            List<NamedField> fields = new ArrayList<>();
            for (Class<?> type = concrete; type != null && isOurs(type); type = type.getSuperclass()) {
                for (Field field : type.getDeclaredFields()) {
                    if (!Modifier.isStatic(field.getModifiers())
                            && !field.getType().isPrimitive()) {
                        field.setAccessible(true);
                        fields.add(new NamedField(type.getSimpleName() + "." + field.getName(), field));
                    }
                }
            }
            return List.copyOf(fields);
        }
    };

    private final SimulatedCluster world;

    LeakCheck(SimulatedCluster world) {
        this.world = world;
    }

    void check(String manager, SimulatedNode.ManagerProcess part) {
        int objects = world.nodes().size()
                + world.invariants().state().tasks().size()
                + world.invariants().state().services().size()
                + world.invariants().state().nodes().size()
                + world.invariants().state().networks().size();
        int limit = 3 * objects + SPARE;
        Set<String> notFound = new TreeSet<>(EMPTY_AT_REST);
        notFound.add(OPEN_CALLS);
        // A removed manager has no leader, so calls from agents and its own retries stay open until they time out.
        int callsMax = part.consensus.leadership().leaderId() == null ? limit : OPEN_CALLS_MAX;
        walk(part.plane, (name, value) -> {
            notFound.remove(name);
            int most = EMPTY_AT_REST.contains(name) ? 0 : name.equals(OPEN_CALLS) ? callsMax : limit;
            require(manager, "entries in " + name, contentOf(value).size(), most);
            if (name.equals(OPEN_CALLS)) {
                long now = part.process.ticker().nanoTime();
                long expired = contentOf(value).stream()
                        .filter(call -> deadline(call) - now < 0)
                        .count();
                require(manager, "expired calls in " + name, (int) expired, 0);
            }
        });
        if (part.consensus.leadership().ready() && !notFound.isEmpty()) {
            throw new IllegalStateException("the leak check names fields that no longer exist: " + notFound);
        }
        int nodes = world.nodes().size();
        require(manager, "open calls", part.server.openCalls(), 4 * nodes + 8);
        require(manager, "timers", part.executor.timers() + part.control.timers(), 4 * nodes + 16);
        require(manager, "pending raft calls", part.consensus.waiting(), 4);
        require(manager, "connections", world.network().connections(), nodes * nodes + 4 * nodes);
    }

    private static long deadline(Object call) {
        try {
            Field deadline = call.getClass().getSuperclass().getDeclaredField("deadline");
            deadline.setAccessible(true);
            return deadline.getLong(call);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("the leak check names a field that no longer exists", e);
        }
    }

    /**
     * Compares the leader's caches with those of a new leader. All caches derive from the cluster state, so in an idle
     * cluster they must be equal, and the new leader must have nothing to do.
     */
    void checkMemory(String manager, SimulatedNode.ManagerProcess part) {
        List<ControlLoop> loops = new ArrayList<>();
        walk(part.plane, (name, value) -> {
            if (value instanceof ControlLoop loop) {
                loops.add(loop);
            }
        });
        ClusterState state = withoutAutomaticRebalance(part.store.state(), part.process.instant());
        for (ControlLoop loop : loops) {
            Instant now = part.plane.clock().instant();
            ControlLoop fresh = new ControlLoop(state, now, new SimulatedIds(new Random(1)), part.consensus::members);
            Map<String, List<String>> expected = memory(fresh);
            Map<String, List<String>> found = memory(loop);
            for (String name : new TreeSet<>(FOLLOWS_FROM_STATE)) {
                List<String> has = found.getOrDefault(name, List.of());
                List<String> other = expected.get(name);
                if (other == null) {
                    throw new IllegalStateException("the leak check names a field that no longer exists: " + name);
                }
                if (!has.equals(other)) {
                    throw world.verdict()
                            .violation(
                                    MEMORY,
                                    manager + " has " + has + " in " + name + ", and a new leader would have " + other);
                }
            }
            // Twice, as history is trimmed after a delay.
            requireIdle(manager, fresh, state, now);
            requireIdle(manager, fresh, state, now.plusSeconds(1));
        }
    }

    /** A new leader starts an automatic rebalance, as it cannot know whether a node has just become available. */
    private static ClusterState withoutAutomaticRebalance(ClusterState state, Instant now) {
        Cluster.Builder cluster = Objects.requireNonNull(state.cluster()).toBuilder();
        if (!cluster.getNodePolicy().getAutoRebalance()) {
            return state;
        }
        cluster.getNodePolicyBuilder().setAutoRebalance(false);
        Transaction transaction = new Transaction(state, now);
        transaction.put(Kind.CLUSTER, cluster.build());
        return transaction.commit();
    }

    private void requireIdle(String manager, ControlLoop fresh, ClusterState state, Instant now) {
        Transaction transaction = new Transaction(state, now);
        // The state does not record which slots a stuck update has in progress, so a new leader may pick others. It may
        // also retry replacing a task that kept running because its replacement failed.
        if (state.services().values().stream()
                .anyMatch(service -> TaskPredicates.isUpdating(service) || hasFailedSlot(state, service))) {
            return;
        }
        fresh.step(transaction, now, List.of());
        // If several networks are full, a task's error may name any of them.
        Event<?> first = transaction.events().stream()
                .filter(event -> !(event.before() instanceof Task before
                        && TaskPredicates.is(before, TaskState.NEW)
                        && event.after() instanceof Task after
                        && TaskPredicates.is(after, TaskState.NEW)
                        && TaskPredicates.isWanted(after)))
                // A new leader holds pending tasks until it has heard from the nodes of their dependencies.
                .filter(event -> !(event.before() != null && event.after() instanceof Task after && after.getHeld()))
                .findFirst()
                .orElse(null);
        if (first != null) {
            throw world.verdict()
                    .violation(
                            "idle new leader",
                            "a new leader would change " + first.kind() + " " + first.id() + ", and " + manager
                                    + " does not: " + difference(first));
        }
    }

    private static boolean hasFailedSlot(ClusterState state, Service service) {
        return service.getSpec().getUpdate().getOrder() == UpdateOrder.START_FIRST
                && TaskPredicates.slots(state, service).values().stream()
                        .anyMatch(slot -> slot.stream()
                                .anyMatch(task -> TaskPredicates.isLive(task)
                                        && TaskPredicates.isOutdated(state, service, task)
                                        && slot.stream()
                                                .anyMatch(other -> TaskPredicates.endedByItself(other)
                                                        && TaskPredicates.createdAt(other)
                                                                .isAfter(TaskPredicates.createdAt(task)))));
    }

    /** Returns the lines of an object's text that a change removes and adds. */
    private static String difference(Event<?> event) {
        if (event.before() == null || event.after() == null) {
            return (event.before() == null ? "it would create " : "it would remove ")
                    + (event.object() instanceof Task task ? Invariants.describe(task) : "it");
        }
        List<String> before =
                String.valueOf(event.before()).lines().map(String::strip).toList();
        List<String> after =
                String.valueOf(event.after()).lines().map(String::strip).toList();
        return before.stream().filter(line -> !after.contains(line)).toList() + " to "
                + after.stream().filter(line -> !before.contains(line)).toList();
    }

    /** Returns the sorted entries of the leader's caches: each key, with its owner if it has one. */
    private static Map<String, List<String>> memory(Object root) {
        Map<String, List<String>> memory = new TreeMap<>();
        walk(root, (name, value) -> {
            if (FOLLOWS_FROM_STATE.contains(name)) {
                List<String> entries = memory.computeIfAbsent(name, key -> new ArrayList<>());
                if (value instanceof Map<?, ?> map) {
                    map.forEach((key, held) -> entries.add(key + (held instanceof String owner ? "=" + owner : "")));
                } else {
                    contentOf(value).forEach(each -> entries.add(each.toString()));
                }
            }
        });
        memory.values().forEach(Collections::sort);
        return memory;
    }

    private void require(String manager, String what, int count, int limit) {
        if (count > limit) {
            throw world.verdict().violation(INVARIANT, manager + " has " + count + " " + what + ", more than " + limit);
        }
    }

    private static boolean isOurs(Class<?> type) {
        String name = type.getName();
        return name.startsWith("io.skep.manager.") || name.startsWith("io.skep.control.");
    }

    /** Visits the fields of all reachable control plane objects, each object once. */
    private static void walk(Object root, BiConsumer<String, Object> visitor) {
        Set<Object> seen = Collections.newSetFromMap(new IdentityHashMap<>());
        ArrayDeque<Object> open = new ArrayDeque<>();
        open.add(root);
        while (!open.isEmpty()) {
            Object object = open.remove();
            if (!seen.add(object)) {
                continue;
            }
            open.addAll(contentOf(object));
            for (NamedField field : FIELDS.get(object.getClass())) {
                Object value = field.read(object);
                if (value != null) {
                    visitor.accept(field.name(), value);
                    open.add(value);
                }
            }
        }
    }

    private static List<Object> contentOf(Object value) {
        Collection<?> content = switch (value) {
            case Map<?, ?> map -> map.values();
            case Collection<?> collection -> collection;
            default -> Set.of();
        };
        return content.isEmpty()
                ? List.of()
                : content.stream()
                        .filter(Objects::nonNull)
                        .map(Object.class::cast)
                        .toList();
    }
}
