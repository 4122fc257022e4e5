package io.skep.control.model;

import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import java.util.HashMap;
import java.util.Map;

/**
 * Remembers the latest versions of each node that differ only in its background checks. A client that has read one of
 * them may still update the node, because the docker CLI does not retry.
 */
public final class NodeVersions {
    private record Range(long first, long last) {}

    private final Map<String, Range> ranges = new HashMap<>();

    /** Stores a node if it has changed, and returns its current version. */
    public Node put(Transaction transaction, Node before, Node after) {
        if (Nodes.differInChecksOnly(before, after)) {
            ranges.put(before.getId(), new Range(oldestEquivalent(before), transaction.version()));
        }
        return after.equals(before) ? before : transaction.put(Kind.NODE, after);
    }

    public boolean isEquivalent(Node node, long version) {
        return version >= oldestEquivalent(node)
                && version <= node.getMeta().getVersion().getIndex();
    }

    public void forget(String nodeId) {
        ranges.remove(nodeId);
    }

    private long oldestEquivalent(Node node) {
        long version = node.getMeta().getVersion().getIndex();
        Range range = ranges.get(node.getId());
        return range != null && range.last() == version ? range.first() : version;
    }
}
