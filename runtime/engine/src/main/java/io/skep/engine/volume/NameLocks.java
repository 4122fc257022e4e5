package io.skep.engine.volume;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;

/** One reentrant lock per volume name. A lock exists only while it is held or awaited. */
final class NameLocks {
    private final Map<String, Entry> entries = new ConcurrentHashMap<>();

    private static final class Entry {
        final ReentrantLock lock = new ReentrantLock();
        int users;
    }

    /** A held lock. */
    interface Hold extends AutoCloseable {
        @Override
        void close();
    }

    Hold lock(String name) {
        Entry entry = entries.compute(name, (_, known) -> {
            Entry used = known == null ? new Entry() : known;
            used.users++;
            return used;
        });
        entry.lock.lock();
        return () -> {
            entry.lock.unlock();
            entries.computeIfPresent(name, (_, known) -> --known.users == 0 ? null : known);
        };
    }
}
