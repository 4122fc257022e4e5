package io.skep.e2e.torture;

import io.skep.e2e.torture.RegisterOperation.Outcome;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Checks that the history of one register is linearizable: that every operation can take effect at a single instant
 * between its invocation and its response.
 *
 * <p>It uses the Wing and Gong search: each operation that was invoked before any remaining operation completed is
 * tried as the next one. Lowe's memoization makes it fast: a set of linearized operations that was already reached with
 * the same state is not searched again. Operations with an unknown outcome never complete; they are linearized where
 * they change the state, or not at all. Linearizability is local, so checking each register separately is as strong as
 * checking the whole history.
 *
 * <p>Because written values are unique, it also checks that each value has one version and each version has one value.
 */
final class Linearizability {
    /** The limit on memoized search states. Exceeding it counts as a failure. */
    private static final int REMEMBERED_MAX = 2_000_000;

    private record SearchState(BitSet placed, String state) {}

    private record LinearizedCall(HistoryEvent call, String before) {}

    /** An invocation or response in the list of operations that are not linearized yet. */
    private static final class HistoryEvent {
        private final int number;
        private final boolean begins;
        private final long nanos;

        private @Nullable HistoryEvent previous;

        private @Nullable HistoryEvent next;

        /** The response to this invocation; null if the outcome is unknown. */
        private @Nullable HistoryEvent end;

        private HistoryEvent(int number, boolean begins, long nanos) {
            this.number = number;
            this.begins = begins;
            this.nanos = nanos;
        }

        private void unlink() {
            if (previous != null) {
                previous.next = next;
            }
            if (next != null) {
                next.previous = previous;
            }
        }

        private void link() {
            if (previous != null) {
                previous.next = this;
            }
            if (next != null) {
                next.previous = this;
            }
        }
    }

    private Linearizability() {}

    /** Returns null when the history is linearizable, else why it is not. Operations may come in any order. */
    static @Nullable String violation(List<RegisterOperation> history) {
        String versions = violationOfVersions(history);
        return versions != null ? versions : search(history);
    }

    private static @Nullable String violationOfVersions(List<RegisterOperation> history) {
        Map<String, RegisterOperation> byValue = new HashMap<>();
        Map<Long, RegisterOperation> byVersion = new HashMap<>();
        for (RegisterOperation operation : history) {
            if (operation.action() != RegisterOperation.Action.READ
                    || operation.value().isEmpty()) {
                continue;
            }
            RegisterOperation same = byValue.putIfAbsent(operation.value(), operation);
            if (same != null && same.version() != operation.version()) {
                return "a value was written twice: it was read under two versions:\n" + same + "\n" + operation;
            }
            RegisterOperation twin = byVersion.putIfAbsent(operation.version(), operation);
            if (twin != null && !twin.value().equals(operation.value())) {
                return "two values were read under one version:\n" + twin + "\n" + operation;
            }
        }
        for (RegisterOperation swap : history) {
            RegisterOperation before = byValue.get(swap.expected());
            RegisterOperation after = byValue.get(swap.value());
            if (swap.action() == RegisterOperation.Action.SWAP
                    && before != null
                    && after != null
                    && after.version() <= before.version()) {
                return "a version went back:\n" + before + "\n" + swap + "\n" + after;
            }
        }
        return null;
    }

    private static @Nullable String search(List<RegisterOperation> history) {
        int open = 0;
        HistoryEvent head = new HistoryEvent(-1, false, Long.MIN_VALUE);
        HistoryEvent last = head;
        for (HistoryEvent point : points(history)) {
            last.next = point;
            point.previous = last;
            last = point;
            open += point.begins ? 0 : 1;
        }
        Set<SearchState> remembered = new HashSet<>();
        ArrayDeque<LinearizedCall> placed = new ArrayDeque<>();
        BitSet set = new BitSet(history.size());
        String state = RegisterOperation.ABSENT;
        LongestPrefix furthest = new LongestPrefix(List.of(), state, null);
        HistoryEvent point = head.next;
        while (open > 0) {
            if (point != null && point.begins) {
                RegisterOperation operation = history.get(point.number);
                String after = operation.apply(state);
                if (after != null && remember(remembered, set, point.number, after)) {
                    placed.push(new LinearizedCall(point, state));
                    set.set(point.number);
                    state = after;
                    point.unlink();
                    if (point.end != null) {
                        point.end.unlink();
                        open--;
                    }
                    point = head.next;
                } else {
                    point = point.next;
                }
                if (remembered.size() > REMEMBERED_MAX) {
                    return "undecided after " + REMEMBERED_MAX + " sets of operations: the history is too tangled";
                }
                continue;
            }
            if (placed.size() >= furthest.placed().size()) {
                furthest = new LongestPrefix(
                        placed.reversed().stream()
                                .map(each -> history.get(each.call().number))
                                .toList(),
                        state,
                        point == null ? null : history.get(point.number));
            }
            if (placed.isEmpty()) {
                return furthest.explanation();
            }
            LinearizedCall undone = placed.pop();
            state = undone.before();
            set.clear(undone.call().number);
            if (undone.call().end != null) {
                undone.call().end.link();
                open++;
            }
            undone.call().link();
            point = undone.call().next;
        }
        return null;
    }

    private static boolean remember(Set<SearchState> remembered, BitSet set, int number, String state) {
        BitSet with = (BitSet) set.clone();
        with.set(number);
        return remembered.add(new SearchState(with, state));
    }

    /** Returns invocations and responses in time order. On a tie invocations come first, so the operations overlap. */
    private static List<HistoryEvent> points(List<RegisterOperation> history) {
        List<HistoryEvent> points = new ArrayList<>();
        for (int i = 0; i < history.size(); i++) {
            RegisterOperation operation = history.get(i);
            HistoryEvent begin = new HistoryEvent(i, true, operation.begin());
            points.add(begin);
            if (operation.outcome() != Outcome.UNKNOWN) {
                begin.end = new HistoryEvent(i, false, operation.end());
                points.add(begin.end);
            }
        }
        points.sort(
                Comparator.comparingLong((HistoryEvent point) -> point.nanos).thenComparing(point -> !point.begins));
        return points;
    }

    /**
     * The longest linearization found, the resulting state, and the operation that cannot be linearized before its
     * response.
     */
    private record LongestPrefix(
            List<RegisterOperation> placed,
            String state,
            @Nullable RegisterOperation stuck) {
        String explanation() {
            StringBuilder text = new StringBuilder(
                    "no order of the operations explains what was seen. The longest" + " that was found ends so:\n");
            placed.subList(Math.max(0, placed.size() - 10), placed.size())
                    .forEach(operation -> text.append(operation).append('\n'));
            text.append("state then: ").append(state.isEmpty() ? "nothing" : state);
            text.append("\nwhat cannot follow: ").append(stuck);
            return text.toString();
        }
    }
}
