package io.skep.gossip;

import io.skep.gossip.TableEntry.EntryKey;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The entries of one network. It keeps their checksum up to date, so that an idle node never has to visit them all. */
final class NetworkTable {
    private final Map<EntryKey, TableEntry> entries = new LinkedHashMap<>();
    private long checksum;
    private int tombstones;

    @Nullable
    TableEntry get(EntryKey key) {
        return entries.get(key);
    }

    int size() {
        return entries.size();
    }

    /** Returns an order-independent checksum of the entries, excluding tombstones. */
    long checksum() {
        return checksum;
    }

    void forEach(BiConsumer<EntryKey, TableEntry> action) {
        entries.forEach(action);
    }

    void put(EntryKey key, TableEntry entry) {
        count(key, entries.put(key, entry), -1);
        count(key, entry, 1);
    }

    void remove(EntryKey key) {
        count(key, entries.remove(key), -1);
    }

    /** Removes the entries that match, and passes each one on after its removal. */
    void removeIf(Predicate<TableEntry> filter, BiConsumer<EntryKey, TableEntry> removed) {
        for (Iterator<Map.Entry<EntryKey, TableEntry>> all = entries.entrySet().iterator(); all.hasNext(); ) {
            Map.Entry<EntryKey, TableEntry> next = all.next();
            EntryKey key = next.getKey();
            TableEntry entry = next.getValue();
            if (filter.test(entry)) {
                all.remove();
                count(key, entry, -1);
                removed.accept(key, entry);
            }
        }
    }

    /** Removes the tombstones that have expired. */
    void reap(long nowMillis) {
        if (tombstones > 0) {
            removeIf(entry -> entry.reapAtMillis() <= nowMillis, (_, _) -> {});
        }
    }

    private void count(EntryKey key, @Nullable TableEntry entry, int sign) {
        if (entry == null) {
            return;
        }
        if (entry.isTombstone()) {
            tombstones += sign;
        } else {
            checksum += sign
                    * mix(mix(entry.time())
                            + ((long) key.key().hashCode() << Integer.SIZE)
                            + entry.owner().hashCode());
        }
    }

    /** Mixes the bits, so that differences do not cancel out in a sum. */
    private static long mix(long number) {
        long product = number * 0x9e3779b97f4a7c15L;
        return product ^ (product >>> Integer.SIZE);
    }
}
