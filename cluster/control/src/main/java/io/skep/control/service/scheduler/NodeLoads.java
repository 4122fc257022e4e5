package io.skep.control.service.scheduler;

import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Holds the loads of all nodes and a bounded log of their changes.
 *
 * <p>Each node has a slot, a small integer that is reused after the node is removed, so that other classes can keep
 * per-node data in arrays. A consumer records {@link #changeCount()} and later requests the changes since then. The log
 * has about one entry per node: a consumer that has missed more must rescan all nodes anyway.
 */
final class NodeLoads {
    private static final int CAPACITY_MIN = 1024;

    private final Map<String, NodeLoad> byId = new HashMap<>();
    private @Nullable NodeLoad[] bySlot = new NodeLoad[CAPACITY_MIN];
    private int[] freeSlots = new int[CAPACITY_MIN];
    private int freeCount;
    private int slotsEnd;

    /** A ring buffer of recently changed slots. Change number n is at index n modulo its length. */
    private int[] changes = new int[CAPACITY_MIN];

    private long changesEnd;
    /** The number of the oldest change in the ring buffer, unless it has wrapped around since. */
    private long changesBegin;

    @Nullable
    NodeLoad get(String nodeId) {
        return byId.get(nodeId);
    }

    @Nullable
    NodeLoad at(int slot) {
        return bySlot[slot];
    }

    /** Returns one more than the highest slot ever used. */
    int slotsEnd() {
        return slotsEnd;
    }

    int size() {
        return byId.size();
    }

    NodeLoad getOrCreate(String nodeId) {
        NodeLoad known = byId.get(nodeId);
        if (known != null) {
            return known;
        }
        if (freeCount == 0 && slotsEnd == bySlot.length) {
            grow();
        }
        int slot = freeCount > 0 ? freeSlots[--freeCount] : slotsEnd++;
        NodeLoad load = new NodeLoad(nodeId, slot, changesEnd);
        bySlot[slot] = load;
        byId.put(nodeId, load);
        return load;
    }

    private void grow() {
        int capacity = bySlot.length * 2;
        bySlot = Arrays.copyOf(bySlot, capacity);
        freeSlots = Arrays.copyOf(freeSlots, capacity);
        changes = new int[capacity];
        changesBegin = changesEnd;
    }

    /** Logs a change to a load, and removes the load if it has neither a node nor tasks. */
    void markChanged(NodeLoad load) {
        changes[(int) (changesEnd++ & changes.length - 1)] = load.slot();
        if (load.isEmpty()) {
            byId.remove(load.nodeId());
            bySlot[load.slot()] = null;
            freeSlots[freeCount++] = load.slot();
            load.retire();
        }
    }

    void forEach(Consumer<NodeLoad> consumer) {
        for (int slot = 0; slot < slotsEnd; slot++) {
            NodeLoad load = bySlot[slot];
            if (load != null) {
                consumer.accept(load);
            }
        }
    }

    /** Returns the number of the next change. */
    long changeCount() {
        return changesEnd;
    }

    boolean hasChangesSince(long since) {
        return since >= changesBegin && changesEnd - since <= changes.length;
    }

    /** Visits the slot of each change from number {@code since} on. A slot can occur more than once. */
    void forEachChange(long since, IntConsumer consumer) {
        for (long change = since; change < changesEnd; change++) {
            consumer.accept(changes[(int) (change & changes.length - 1)]);
        }
    }
}
