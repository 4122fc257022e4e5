package io.skep.network.overlay;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/** The nodes that have yet to acknowledge one kind of change of this node's endpoints. Guarded by its owner. */
final class PendingAcknowledgements {
    /** Stands for this node, which acknowledges a change once its kernel has it. */
    static final String THIS_NODE = "";

    private record Pending(Set<String> nodes, CompletableFuture<Void> done) {}

    private final Map<String, Pending> byEndpoint = new HashMap<>();

    /** Returns a future that completes when this node and these others have acknowledged the endpoint's change. */
    CompletableFuture<Void> expect(String endpointId, Set<String> others) {
        Pending pending =
                byEndpoint.computeIfAbsent(endpointId, _ -> new Pending(new HashSet<>(), new CompletableFuture<>()));
        pending.nodes().addAll(others);
        pending.nodes().add(THIS_NODE);
        return pending.done();
    }

    boolean isPending(String endpointId) {
        Pending pending = byEndpoint.get(endpointId);
        return pending != null && !pending.done().isDone();
    }

    void acknowledge(String endpointId, String node) {
        Pending pending = byEndpoint.get(endpointId);
        if (pending != null && pending.nodes().remove(node) && pending.nodes().isEmpty()) {
            complete(endpointId);
        }
    }

    /** Stops waiting for the other nodes that match. */
    void stopWaitingFor(Predicate<String> gone) {
        byEndpoint.values().forEach(each -> each.nodes().removeIf(node -> !node.equals(THIS_NODE) && gone.test(node)));
        byEndpoint
                .values()
                .removeIf(each -> each.nodes().isEmpty() && each.done().complete(null));
    }

    /** Ends the wait for an endpoint, whichever nodes are missing. */
    void complete(String endpointId) {
        Pending pending = byEndpoint.remove(endpointId);
        if (pending != null) {
            pending.done().complete(null);
        }
    }
}
