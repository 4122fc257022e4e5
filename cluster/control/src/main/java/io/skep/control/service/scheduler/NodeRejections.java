package io.skep.control.service.scheduler;

import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Caches each node's rejection reason for unschedulable tasks, so that only changed nodes are evaluated again.
 *
 * <p>Unschedulable tasks report these reasons in their status, so the counts must be exact: each node counts under the
 * first filter that it fails.
 */
final class NodeRejections {
    private final NodeFilters filters;
    private final NodeLoads loads;
    private @Nullable NodeFilter[] reasons = new NodeFilter[0];
    private final BitSet accepting = new BitSet();
    private final Map<NodeFilter, Integer> counts = new EnumMap<>(NodeFilter.class);
    private int acceptingCount;
    private long upTo = -1;
    private @Nullable String explanation;

    NodeRejections(NodeFilters filters, NodeLoads loads) {
        this.filters = filters;
        this.loads = loads;
    }

    /** Returns the approximate number of cached nodes. */
    int size() {
        return reasons.length;
    }

    /** Re-evaluates the nodes that changed since the last call; returns whether any node can run a task now. */
    boolean acceptsAny(SlotCounts ofService) {
        if (upTo < 0 || !loads.hasChangesSince(upTo)) {
            reasons = new NodeFilter[loads.slotsEnd()];
            accepting.clear();
            counts.clear();
            acceptingCount = 0;
            explanation = null;
            for (int slot = 0; slot < reasons.length; slot++) {
                evaluate(slot, ofService);
            }
        } else {
            if (reasons.length < loads.slotsEnd()) {
                reasons = Arrays.copyOf(reasons, loads.slotsEnd());
            }
            loads.forEachChange(upTo, slot -> evaluate(slot, ofService));
        }
        upTo = loads.changeCount();
        return acceptingCount > 0;
    }

    private void evaluate(int slot, SlotCounts ofService) {
        NodeLoad load = loads.at(slot);
        boolean exists = load != null && load.node() != null;
        NodeFilter reason = load == null || !exists ? null : filters.rejection(load, ofService.get(slot));
        boolean accepts = exists && reason == null;
        if (accepts != accepting.get(slot)) {
            accepting.set(slot, accepts);
            acceptingCount += accepts ? 1 : -1;
        }
        NodeFilter before = reasons[slot];
        if (before != reason) {
            reasons[slot] = reason;
            count(before, -1);
            count(reason, 1);
            explanation = null;
        }
    }

    private void count(@Nullable NodeFilter reason, int change) {
        if (reason != null) {
            counts.merge(reason, change, (old, delta) -> old + delta == 0 ? null : old + delta);
        }
    }

    /** Returns the rejection reasons, most frequent first; empty if no node was rejected. */
    String explanation() {
        String text = explanation;
        if (text == null) {
            StringBuilder builder = new StringBuilder();
            counts.entrySet().stream()
                    .sorted(Map.Entry.<NodeFilter, Integer>comparingByValue().reversed())
                    .forEach(entry -> builder.append(builder.isEmpty() ? "" : "; ")
                            .append(entry.getKey().explain(entry.getValue())));
            text = builder.toString();
            explanation = text;
        }
        return text;
    }
}
