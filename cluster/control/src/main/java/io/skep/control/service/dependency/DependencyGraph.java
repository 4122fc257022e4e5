package io.skep.control.service.dependency;

import io.skep.common.label.SkepLabel;
import io.skep.control.model.CommandException;
import io.skep.control.model.InvalidLabel;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Validates the dependencies of a service against those of the others. */
public final class DependencyGraph {
    private DependencyGraph() {}

    /**
     * Puts the dependency label of a created or updated service into effect.
     *
     * @param before null for a new service
     * @throws CommandException if the label is invalid or closes a cycle, unless an earlier release stored it
     */
    public static Service withDependencies(ClusterState state, @Nullable Service before, Service after) {
        try {
            List<Dependency> dependencies = Dependency.parse(after.getSpec());
            List<String> cycle = cycle(state, DisplayFormat.serviceName(after), dependencies);
            if (!cycle.isEmpty()) {
                throw InvalidLabel.of(
                        SkepLabel.DEPENDS_ON.key(),
                        Dependency.label(after.getSpec()),
                        "dependency cycle " + String.join(" -> ", cycle) + "; remove one of these dependencies first");
            }
            return dependencies.isEmpty()
                    ? after
                    : after.toBuilder().setOrdered(true).build();
        } catch (CommandException e) {
            if (before != null
                    && !before.getOrdered()
                    && Dependency.label(before.getSpec()).equals(Dependency.label(after.getSpec()))) {
                return after;
            }
            throw e;
        }
    }

    /** Returns whether an automatic rollback, which is not validated, closed a cycle with these dependencies. */
    public static boolean isCyclicSinceRollback(ClusterState state, Service service, List<Dependency> dependencies) {
        return switch (service.getUpdateStatus().getState()) {
            case ROLLBACK_STARTED, ROLLBACK_PAUSED, ROLLBACK_COMPLETED ->
                !cycle(state, DisplayFormat.serviceName(service), dependencies).isEmpty();
            default -> false;
        };
    }

    /** Returns the names on a shortest cycle through a service with these dependencies, or an empty list. */
    public static List<String> cycle(ClusterState state, String name, List<Dependency> dependencies) {
        Map<String, String> reachedFrom = new HashMap<>();
        ArrayDeque<String> open = new ArrayDeque<>(List.of(name));
        while (!open.isEmpty() && !reachedFrom.containsKey(name)) {
            String from = open.remove();
            for (Dependency dependency : from.equals(name) ? dependencies : dependenciesOf(state, from)) {
                String to = canonicalName(state, name, dependency.service());
                if (reachedFrom.putIfAbsent(to, from) == null) {
                    open.add(to);
                }
            }
        }
        List<String> cycle = new ArrayList<>();
        if (reachedFrom.containsKey(name)) {
            cycle.add(name);
            do {
                cycle.add(Objects.requireNonNull(reachedFrom.get(cycle.getLast())));
            } while (!cycle.getLast().equals(name));
        }
        return cycle.reversed();
    }

    /** Service names ignore letter case, and the service that is checked may not exist yet. */
    private static String canonicalName(ClusterState state, String checked, String name) {
        Service service = state.services().byName(name);
        return name.equalsIgnoreCase(checked) ? checked : service == null ? name : DisplayFormat.serviceName(service);
    }

    private static List<Dependency> dependenciesOf(ClusterState state, String name) {
        Service service = state.services().byName(name);
        return service == null
                ? List.of()
                : Stream.concat(Dependency.of(service).stream(), Dependency.onProvider(service.getSpec()).stream())
                        .toList();
    }
}
