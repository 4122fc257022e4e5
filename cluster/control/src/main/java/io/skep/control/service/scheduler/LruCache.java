package io.skep.control.service.scheduler;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** A size-bounded cache that evicts the least recently used values first. */
final class LruCache<K, V> {
    private final Map<K, V> values = new LinkedHashMap<>(16, 0.75f, true);
    private final ToLongFunction<V> sizeOf;

    LruCache(ToLongFunction<V> sizeOf) {
        this.sizeOf = sizeOf;
    }

    @Nullable
    V get(K key) {
        return values.get(key);
    }

    V getOrCreate(K key, Function<K, V> make, long sizeMax) {
        V known = values.get(key);
        if (known != null) {
            return known;
        }
        long size = 0;
        for (V value : values.values()) {
            size += sizeOf.applyAsLong(value);
        }
        Iterator<V> oldestFirst = values.values().iterator();
        while (size > sizeMax && oldestFirst.hasNext()) {
            size -= sizeOf.applyAsLong(oldestFirst.next());
            oldestFirst.remove();
        }
        V made = make.apply(key);
        values.put(key, made);
        return made;
    }
}
