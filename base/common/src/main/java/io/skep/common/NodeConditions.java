package io.skep.common;

import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;

/**
 * The current conditions of this node. The part of the daemon that detects a problem raises a condition, and clears it
 * when the problem is gone; listeners log the changes and report them to the managers.
 *
 * <p>Thread-safe. Holds at most {@link #PER_TYPE_MAX} conditions of a type; further ones are dropped.
 */
public final class NodeConditions {
    public static final int PER_TYPE_MAX = 16;

    private static final Comparator<Active> ORDER = Comparator.comparing(
                    (Active active) -> active.condition().type())
            .thenComparing(active -> active.condition().subject());

    private final InstantSource clock;
    private final List<Listener> listeners = new CopyOnWriteArrayList<>();
    private volatile List<Active> current = List.of();

    /** A condition and the time at which it was raised. */
    public record Active(NodeCondition condition, Instant since) {}

    /** Called for each change, in order, on the thread that made it. Must not block. */
    public interface Listener {
        void changed(List<NodeCondition> raised, List<NodeCondition> cleared);
    }

    public NodeConditions(InstantSource clock) {
        this.clock = clock;
    }

    /** Adds a condition, or replaces the one with the same type and subject. */
    public void raise(NodeCondition condition) {
        update(old -> sameProblem(old, condition), List.of(condition));
    }

    public void clear(NodeCondition.Type type, String subject) {
        update(old -> old.type() == type && old.subject().equals(subject), List.of());
    }

    /** Replaces all conditions of a type, for a detector that is the only source of that type. */
    public void replace(NodeCondition.Type type, List<NodeCondition> conditions) {
        update(old -> old.type() == type, conditions);
    }

    /** The conditions, sorted by type and subject. */
    public List<Active> all() {
        return current;
    }

    /** Adds a listener; the result removes it. */
    public Runnable listen(Listener listener) {
        listeners.add(listener);
        return () -> listeners.remove(listener);
    }

    private synchronized void update(Predicate<NodeCondition> replaced, List<NodeCondition> conditions) {
        List<Active> before = current;
        List<Active> after = new ArrayList<>(before);
        after.removeIf(old -> replaced.test(old.condition()));
        for (NodeCondition condition : conditions) {
            if (count(after, other -> other.type() == condition.type()) < PER_TYPE_MAX
                    && count(after, other -> sameProblem(other, condition)) == 0) {
                Instant since = before.stream()
                        .filter(old -> sameProblem(old.condition(), condition))
                        .map(Active::since)
                        .findFirst()
                        .orElseGet(clock::instant);
                after.add(new Active(condition, since));
            }
        }
        after.sort(ORDER);
        if (after.equals(before)) {
            return;
        }
        current = List.copyOf(after);
        List<NodeCondition> raised = after.stream()
                .filter(active -> !before.contains(active))
                .map(Active::condition)
                .toList();
        List<NodeCondition> cleared = before.stream()
                .map(Active::condition)
                .filter(old -> count(after, other -> sameProblem(other, old)) == 0)
                .toList();
        listeners.forEach(listener -> listener.changed(raised, cleared));
    }

    private static long count(List<Active> conditions, Predicate<NodeCondition> test) {
        return conditions.stream().map(Active::condition).filter(test).count();
    }

    private static boolean sameProblem(NodeCondition a, NodeCondition b) {
        return a.type() == b.type() && a.subject().equals(b.subject());
    }
}
