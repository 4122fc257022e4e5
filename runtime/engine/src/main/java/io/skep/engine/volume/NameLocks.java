package io.skep.engine.volume;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;

/** One reentrant lock per volume name. A lock exists only while it is held or awaited. */
public final class NameLocks {
    private final Map<String, Entry> entries = new ConcurrentHashMap<>();

    private static final class Entry {
        final ReentrantLock lock = new ReentrantLock();
        int users;
    }

    /** A held lock. */
    public interface Hold extends AutoCloseable {
        @Override
        void close();
    }

    public Hold lock(String name) {
        Entry entry = use(name);
        entry.lock.lock();
        return hold(name, entry);
    }

    public Hold lockInterruptibly(String name) throws InterruptedException {
        Entry entry = use(name);
        try {
            entry.lock.lockInterruptibly();
        } catch (InterruptedException e) {
            release(name);
            throw e;
        }
        return hold(name, entry);
    }

    private Entry use(String name) {
        return entries.compute(name, (_, known) -> {
            Entry used = known == null ? new Entry() : known;
            used.users++;
            return used;
        });
    }

    private Hold hold(String name, Entry entry) {
        return () -> {
            entry.lock.unlock();
            release(name);
        };
    }

    private void release(String name) {
        entries.computeIfPresent(name, (_, known) -> --known.users == 0 ? null : known);
    }
}
