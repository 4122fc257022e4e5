package io.skep.control.service.scheduler;

import io.skep.control.model.Constraint;
import io.skep.wire.Node;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Indexes nodes by constraint key and value, so that finding the nodes of a zone does not scan all labels.
 *
 * <p>For a key such as {@code node.labels.zone} it maps each value, ignoring case, to its nodes. A key is indexed on
 * first use, updated incrementally from the changed loads, and rebuilt if too much has changed. Lookups return
 * candidates: a node whose value changed may appear twice or under its old value, so callers must still check each one.
 *
 * <p><b>Bounds.</b> {@value #KEYS_MAX} keys plus the newest, with LRU eviction, and at most two entries per node and
 * key.
 */
final class NodeIndex {
    private static final int KEYS_MAX = 16;

    /** Node slots in insertion order. */
    private static final class Slots {
        int[] slots = new int[4];
        int size;

        void add(int slot) {
            if (size == slots.length) {
                slots = Arrays.copyOf(slots, 2 * size);
            }
            slots[size++] = slot;
        }
    }

    /** The nodes by the value of one key. */
    private final class ByValue {
        private final Constraint sample;
        private final Map<String, Slots> slotsOf = new HashMap<>();
        private final Map<String, String> folded = new HashMap<>();
        private @Nullable String[] valueOf = new String[0];
        private int entries;
        private long upTo = -1;

        ByValue(Constraint sample) {
            this.sample = sample;
        }

        @Nullable
        Slots slotsOf(String value) {
            catchUp();
            return slotsOf.get(fold(value));
        }

        private void catchUp() {
            if (upTo < 0 || !loads.hasChangesSince(upTo) || entries > 2 * loads.slotsEnd()) {
                slotsOf.clear();
                folded.clear();
                valueOf = new String[loads.slotsEnd()];
                entries = 0;
                loads.forEach(this::enter);
            } else if (upTo < loads.changeCount()) {
                long since = upTo;
                loads.forEachChange(since, slot -> {
                    NodeLoad load = loads.at(slot);
                    if (load != null && load.nodeChangedAt() >= since) {
                        enter(load);
                    }
                });
            }
            upTo = loads.changeCount();
        }

        private void enter(NodeLoad load) {
            int slot = load.slot();
            Node node = load.node();
            String actual = node == null ? null : sample.valueOn(node);
            if (actual == null) {
                return;
            }
            if (slot >= valueOf.length) {
                valueOf = Arrays.copyOf(valueOf, Math.max(2 * valueOf.length, slot + 1));
            }
            String value = folded.computeIfAbsent(actual, NodeIndex::fold);
            if (!value.equals(valueOf[slot])) {
                valueOf[slot] = value;
                slotsOf.computeIfAbsent(value, key -> new Slots()).add(slot);
                entries++;
            }
        }
    }

    private final NodeLoads loads;
    private final LruCache<String, ByValue> byKey = new LruCache<>(index -> 1);

    NodeIndex(NodeLoads loads) {
        this.loads = loads;
    }

    /**
     * Visits a superset of the nodes that match all constraints, some of them possibly twice. It uses the index of the
     * most selective equality constraint.
     */
    void forEachCandidate(List<Constraint> constraints, Consumer<NodeLoad> consumer) {
        Slots fewest = null;
        for (Constraint constraint : constraints) {
            if (constraint.isExactMatch()) {
                Slots slots = byKey.getOrCreate(constraint.key(), key -> new ByValue(constraint), KEYS_MAX)
                        .slotsOf(constraint.value());
                if (slots == null) {
                    return;
                }
                fewest = fewest == null || slots.size < fewest.size ? slots : fewest;
            }
        }
        if (fewest == null) {
            loads.forEach(consumer);
            return;
        }
        for (int i = 0; i < fewest.size; i++) {
            NodeLoad load = loads.at(fewest.slots[i]);
            if (load != null) {
                consumer.accept(load);
            }
        }
    }

    /** Folds case in the same way as {@link String#equalsIgnoreCase}. */
    private static String fold(String value) {
        char[] characters = value.toCharArray();
        for (int i = 0; i < characters.length; i++) {
            characters[i] = Character.toLowerCase(Character.toUpperCase(characters[i]));
        }
        return new String(characters);
    }
}
