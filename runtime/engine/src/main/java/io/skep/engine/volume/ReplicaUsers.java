package io.skep.engine.volume;

import java.io.Closeable;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The daemon's threads that have files of volumes open. A stalled download must not delay a failover. Thread-safe. */
public final class ReplicaUsers {
    private final Map<Thread, Path> users = new ConcurrentHashMap<>();

    /** Registers the current thread, which must end when it is interrupted. */
    public Closeable enter(Path data) {
        Thread thread = Thread.currentThread();
        users.put(thread, data);
        return () -> users.remove(thread);
    }

    /** Interrupts and returns the threads that use a file system. */
    public List<Thread> interrupt(Path mountPoint) {
        List<Thread> threads = users.entrySet().stream()
                .filter(user -> user.getValue().startsWith(mountPoint))
                .map(Map.Entry::getKey)
                .toList();
        threads.forEach(Thread::interrupt);
        return threads;
    }

    /** Returns whether a thread uses a volume's data directory. */
    public boolean isUsed(Path data) {
        return users.containsValue(data);
    }
}
