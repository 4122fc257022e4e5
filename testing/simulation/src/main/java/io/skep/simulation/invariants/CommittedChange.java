package io.skep.simulation.invariants;

import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The effect of one committed entry on the state.
 *
 * @param at the leader's time at that entry
 * @param term the term of the leader that proposed it
 * @param tasks the created, changed and removed tasks by service ID; a changed service has an entry even without task
 *     changes, and a removed service has none
 */
public record CommittedChange(
        ClusterState before, ClusterState after, Instant at, long term, Map<String, List<OfTask>> tasks) {
    /** A task before and after the entry; null where it does not exist. */
    public record OfTask(@Nullable Task before, @Nullable Task after) {
        /** Returns the task as it was last seen. */
        Task task() {
            return after == null ? Objects.requireNonNull(before) : after;
        }

        /** Returns a task that this entry placed, with the constraints that it had before the updater replaced them. */
        Task asScheduled() {
            return before == null
                    ? task()
                    : task().toBuilder().setSpec(before.getSpec()).build();
        }

        String id() {
            return task().getId();
        }
    }

    public static CommittedChange of(Commit commit, Instant at, long term) {
        Map<String, List<OfTask>> tasks = new LinkedHashMap<>();
        Set<String> seen = new HashSet<>();
        for (Event<?> event : commit.events()) {
            if (event.object() instanceof Service service) {
                tasks.computeIfAbsent(service.getId(), id -> new ArrayList<>());
            } else if (event.object() instanceof Task task && seen.add(task.getId())) {
                OfTask changed = new OfTask(
                        commit.before().tasks().get(task.getId()),
                        commit.after().tasks().get(task.getId()));
                if (changed.before() != null || changed.after() != null) {
                    tasks.computeIfAbsent(task.getServiceId(), id -> new ArrayList<>())
                            .add(changed);
                }
            }
        }
        tasks.keySet().removeIf(id -> commit.after().services().get(id) == null);
        return new CommittedChange(commit.before(), commit.after(), at, term, tasks);
    }

    /** Visits the new version of each affected service, with its changed tasks. */
    void forEachService(BiConsumer<Service, List<OfTask>> visitor) {
        tasks.forEach((id, changed) ->
                visitor.accept(Objects.requireNonNull(after.services().get(id)), changed));
    }

    /** Returns the previous version of a service, or the given one if it is new. */
    Service earlier(Service service) {
        return Objects.requireNonNullElse(before.services().get(service.getId()), service);
    }

    /** Returns whether the leader rolled a service back in this step: its loops saw both specs then. */
    boolean rolledBack(Service service) {
        return earlier(service).hasPreviousSpec() && !service.hasPreviousSpec();
    }

    boolean lostNode(Task task) {
        return TaskPredicates.lostNode(before, task) || TaskPredicates.lostNode(after, task);
    }
}
