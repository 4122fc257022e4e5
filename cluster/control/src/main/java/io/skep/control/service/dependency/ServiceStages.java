package io.skep.control.service.dependency;

import io.skep.store.ClusterState;
import io.skep.wire.Service;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** Orders services by their dependencies, which include the service whose network namespace they join. */
public final class ServiceStages {
    private ServiceStages() {}

    /** Groups services so that each depends only on those of earlier groups. */
    public static List<List<Service>> of(ClusterState state, Collection<Service> services) {
        Map<String, Service> left = new LinkedHashMap<>();
        Map<String, List<Service>> needed = new HashMap<>();
        for (Service service : services) {
            left.put(service.getId(), service);
            needed.put(service.getId(), neededBy(state, service));
        }
        List<List<Service>> stages = new ArrayList<>();
        while (!left.isEmpty()) {
            List<Service> free = left.values().stream()
                    .filter(service -> needed.getOrDefault(service.getId(), List.of()).stream()
                            .noneMatch(other -> left.containsKey(other.getId())))
                    .toList();
            // A rollback can close a cycle.
            stages.add(free.isEmpty() ? List.copyOf(left.values()) : free);
            stages.getLast().forEach(service -> left.remove(service.getId()));
        }
        return stages;
    }

    /** Adds the stopped services that these need, directly or not. */
    public static List<Service> withStoppedDependencies(ClusterState state, List<Service> services) {
        List<Service> found = new ArrayList<>(services);
        Set<String> seen = new HashSet<>();
        services.forEach(service -> seen.add(service.getId()));
        for (Deque<Service> open = new ArrayDeque<>(services); !open.isEmpty(); ) {
            for (Service needed : neededBy(state, open.remove())) {
                if (seen.add(needed.getId())) {
                    open.add(needed);
                    if (needed.getStopped() || needed.hasPendingStop()) {
                        found.add(needed);
                    }
                }
            }
        }
        return found;
    }

    /** Returns the existing services that a service's labels name. */
    public static List<Service> neededBy(ClusterState state, Service service) {
        return Stream.concat(
                        Dependency.validIn(service.getSpec()).stream(),
                        Dependency.onProvider(service.getSpec()).stream())
                .flatMap(dependency -> Stream.ofNullable(state.services().byName(dependency.service())))
                .toList();
    }
}
