package io.skep.control.status.explain;

import io.skep.control.model.Nodes;
import io.skep.control.network.proxy.ProbeRing;
import io.skep.control.network.proxy.RouteProbes;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Doubt;
import io.skep.wire.BackendFailure.Source;
import io.skep.wire.DeclaredPort;
import io.skep.wire.Node;
import io.skep.wire.Service;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Combines the nodes' failed probes of one service or device.
 *
 * @param failure the report that says most
 * @param limit empty if every probe fails beyond doubt; otherwise a clause that says why clients may still be served
 * @param harmless whether the only failure is a start page that has always responded with 500, like that of an
 *     application that only receives webhooks
 */
record ProbeVerdict(BackendFailure failure, String limit, boolean harmless) {
    private static final Comparator<BackendFailure> ORDER = Comparator.comparing(ProbeVerdict::isHarmless)
            .thenComparingInt(BackendFailure::getDoubtValue)
            .thenComparing(BackendFailure::getMaybeStarting)
            .thenComparingInt(BackendFailure::getKindValue)
            .thenComparing(BackendFailure::getRoute);

    boolean isPartial() {
        return !limit.isEmpty();
    }

    /** Returns the reports of the nodes that are ready. */
    static Stream<BackendFailure> reports(ClusterState state) {
        return state.nodes().values().stream()
                .filter(Nodes::isReady)
                .flatMap(node -> node.getDescription().getBackendFailuresList().stream());
    }

    /** Returns null if no probe fails. */
    static @Nullable ProbeVerdict of(ClusterState state, Service service) {
        List<BackendFailure> reports = reports(state)
                .filter(each -> each.getServiceId().equals(service.getId()))
                .toList();
        if (reports.isEmpty()) {
            return null;
        }
        ProbeRing ring = ProbeRing.of(state);
        Set<String> proxies = proxies(state, ring);
        Map<String, Set<String>> expected = new TreeMap<>();
        RouteProbes.of(state, service).keySet().forEach(route -> expected.put(route, proxies));
        for (DeclaredPort port : ring.ports(state, service)) {
            expected.computeIfAbsent(target(port), _ -> new TreeSet<>()).add(port.getNodeId());
        }
        return of(reports, expected);
    }

    /** Returns the IDs of the nodes through whose proxies all routes are being probed. */
    static Set<String> proxies(ClusterState state, ProbeRing ring) {
        Set<String> ids = ring.covered().stream().map(Node::getId).collect(Collectors.toCollection(TreeSet::new));
        reports(state)
                .filter(each -> each.getSource() == Source.LISTENER
                        && each.getPort() == RouteTable.settings(state).getHttpsPort())
                .forEach(each -> ids.remove(each.getViaNodeId()));
        return ids;
    }

    /** @param expected the nodes through which each route or port is probed */
    static @Nullable ProbeVerdict of(List<BackendFailure> reports, Map<String, Set<String>> expected) {
        List<BackendFailure> current = reports.stream()
                .filter(each -> expected.containsKey(target(each)))
                .sorted(ORDER)
                .toList();
        if (current.isEmpty()) {
            return null;
        }
        BackendFailure first = current.getFirst();
        Map<String, Set<String>> failed = new TreeMap<>();
        current.forEach(each ->
                failed.computeIfAbsent(target(each), _ -> new TreeSet<>()).add(each.getViaNodeId()));
        String limit = "";
        if (current.stream().anyMatch(each -> each.getDoubt() == Doubt.CLIENTS_SERVED)) {
            limit = "other requests succeed";
        } else if (current.stream().anyMatch(each -> each.getDoubt() == Doubt.INTERMITTENT)) {
            limit = "only some of the probes fail";
        } else if (first.getDoubt() == Doubt.ONLY_PROBES) {
            limit = "it may reject only the probes";
        } else if (first.getDoubt() != Doubt.NONE) {
            limit = "no probe has passed yet, so that may be normal";
        } else if (failed.size() < expected.size()) {
            limit = "only for " + String.join(", ", failed.keySet());
        } else if (expected.entrySet().stream()
                .anyMatch(each -> !failed.getOrDefault(each.getKey(), Set.of()).containsAll(each.getValue()))) {
            limit = "only through some nodes";
        }
        return new ProbeVerdict(first, limit, isHarmless(first));
    }

    private static boolean isHarmless(BackendFailure failure) {
        return failure.getDoubt() == Doubt.NEVER_PASSED && failure.getStatus() == 500;
    }

    static String target(DeclaredPort port) {
        return port.getHost().isEmpty()
                ? "port " + port.getTargetPort()
                : port.getHost() + port.getProbe().getPath();
    }

    static String target(BackendFailure failure) {
        return switch (failure.getSource()) {
            case ROUTE -> failure.getRoute();
            case PORT -> failure.getRoute().isEmpty() ? "port " + failure.getPort() : failure.getRoute();
            case UNSPECIFIED, LISTENER, CLIENTS, UNRECOGNIZED -> "";
        };
    }

    /** Returns a message with the limit, if there is one. */
    String qualify(String message) {
        return isPartial() ? message + " (" + limit + ")" : message;
    }

    /** Returns a clause without a subject, such as "refuses connections". */
    static String describe(BackendFailure failure) {
        return switch (failure.getKind()) {
            case NO_TASK -> "has no reachable task";
            case REFUSED -> "refuses connections";
            case NO_CONNECTION -> "is unreachable";
            case NO_RESPONSE -> "does not respond";
            case INVALID_RESPONSE -> "sends no valid response";
            case TLS -> "expects TLS";
            case ERROR_STATUS -> "responds with " + failure.getStatus();
            case REDIRECT_LOOP -> "redirects its page to itself";
            case TRUNCATED -> "ends its response before the announced length";
            case UNKNOWN, UNRECOGNIZED -> "fails";
        };
    }
}
