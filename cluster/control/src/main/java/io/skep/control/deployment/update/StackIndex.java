package io.skep.control.deployment.update;

import io.skep.control.model.StackUpdates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.StackSource;
import io.skep.wire.StackUpdate;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The objects of some stacks, from one pass over each table. It does not see objects that are created later. */
final class StackIndex {
    private final Map<String, List<StackUpdate>> updates;
    private final Map<String, List<StackSource>> sources;
    private final Set<String> withServices;

    StackIndex(ClusterState state, Set<String> stacks) {
        this.updates = state.stackUpdates().values().stream()
                .filter(update -> stacks.contains(update.getStack()))
                .collect(Collectors.groupingBy(StackUpdate::getStack));
        this.sources = state.table(Kind.STACK_SOURCE).values().stream()
                .filter(source -> stacks.contains(source.getStack()))
                .collect(Collectors.groupingBy(StackSource::getStack));
        this.withServices = updates.isEmpty() && sources.isEmpty()
                ? Set.of()
                : state.services().values().stream()
                        .map(StackUpdates::stackOf)
                        .filter(stacks::contains)
                        .collect(Collectors.toSet());
    }

    /** Returns the indexed entries as a later state has them. */
    StackHistory history(ClusterState state, String stack) {
        return new StackHistory(
                stack,
                updates.getOrDefault(stack, List.of()).stream()
                        .flatMap(
                                update -> Stream.ofNullable(state.stackUpdates().get(update.getId())))
                        .sorted(Comparator.comparingLong(StackUpdate::getNumber))
                        .toList());
    }

    List<StackSource> sources(String stack) {
        return sources.getOrDefault(stack, List.of());
    }

    /** Returns whether a stack that has a history or files still has services. */
    boolean hasServices(String stack) {
        return withServices.contains(stack);
    }
}
