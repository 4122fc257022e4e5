package io.skep.compose.spec;

import io.skep.compose.file.ComposeNode;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The dependencies between a project's services, from {@code depends_on}, {@code links} and {@code network_mode}. */
final class ComposeDependencies {
    private static final String COMPLETED = "service_completed_successfully";

    private final StackScope scope;
    private final Map<String, Map<String, ComposeNode>> edges = new LinkedHashMap<>();
    private final Set<String> oneShot = new HashSet<>();

    ComposeDependencies(StackScope scope) {
        this.scope = scope;
        Map<String, ComposeNode> services = scope.project().services();
        services.forEach((key, service) -> {
            Map<String, ComposeNode> needed =
                    new TreeMap<>(service.get("depends_on").members());
            service.get("links")
                    .items()
                    .forEach(link -> needed.putIfAbsent(link.text().split(":", 2)[0], link));
            String provider = ServiceNetworkMode.provider(services, service);
            if (provider != null) {
                needed.putIfAbsent(provider, service.get("network_mode"));
            }
            needed.forEach((name, edge) -> {
                if (!services.containsKey(name)) {
                    scope.diagnostics()
                            .error(
                                    edge,
                                    scope.project().inactiveServices().contains(name)
                                            ? "the profile of service " + name
                                                    + " is not active; add it with --profile, or to COMPOSE_PROFILES in .env"
                                            : "the stack has no service \"" + name + "\"");
                } else if (edge.get("condition").text().equals(COMPLETED)) {
                    oneShot.add(name);
                }
            });
            needed.keySet().removeIf(name -> !services.containsKey(name));
            edges.put(key, needed);
        });
    }

    /** Whether another service waits for this one to complete. */
    boolean isOneShot(String key) {
        return oneShot.contains(key);
    }

    /** Returns the value of {@code io.skep.depends-on}. */
    String label(String key) {
        return needed(key).entrySet().stream()
                .map(edge -> {
                    String condition = edge.getValue().get("condition").text();
                    ComposeNode required = edge.getValue().get("required");
                    return scope.serviceName(edge.getKey())
                            + (condition.isEmpty() || condition.equals("service_started") ? "" : ":" + condition)
                            + (required.isPresent() && !required.flag() ? "?" : "");
                })
                .collect(Collectors.joining(","));
    }

    /** Returns the services, each after its dependencies, and reports cycles. */
    List<String> order() {
        Set<String> done = new LinkedHashSet<>();
        Deque<String> path = new ArrayDeque<>();
        Map<String, Iterator<Map.Entry<String, ComposeNode>>> open = new HashMap<>();
        boolean reported = false;
        for (String start : edges.keySet()) {
            if (!done.contains(start)) {
                path.add(start);
            }
            while (!path.isEmpty()) {
                var remaining = open.computeIfAbsent(
                        path.getLast(), key -> needed(key).entrySet().iterator());
                if (!remaining.hasNext()) {
                    open.remove(path.getLast());
                    done.add(path.removeLast());
                    continue;
                }
                Map.Entry<String, ComposeNode> edge = remaining.next();
                if (!open.containsKey(edge.getKey())) {
                    if (!done.contains(edge.getKey())) {
                        path.add(edge.getKey());
                    }
                } else if (!reported) {
                    reported = true;
                    List<String> cycle = new ArrayList<>(path.stream()
                            .dropWhile(key -> !key.equals(edge.getKey()))
                            .toList());
                    cycle.add(edge.getKey());
                    scope.diagnostics()
                            .error(edge.getValue(), "the dependencies form a cycle: " + String.join(" -> ", cycle));
                }
            }
        }
        return List.copyOf(done);
    }

    Map<String, ComposeNode> needed(String key) {
        return edges.getOrDefault(key, Map.of());
    }
}
