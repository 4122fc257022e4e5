package io.skep.manager.rpc;

import io.skep.store.Commit;
import io.skep.store.Store;
import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;

/** Notifies waiters when the local state reaches a given version. */
public final class VersionWatch {
    private static final CompletableFuture<Void> REACHED = CompletableFuture.completedFuture(null);

    private record Wait(long version, long number) implements Comparable<Wait> {
        private static final Comparator<Wait> ORDER =
                Comparator.comparingLong(Wait::version).thenComparingLong(Wait::number);

        @Override
        public int compareTo(Wait other) {
            return ORDER.compare(this, other);
        }
    }

    private final Store store;
    private final ConcurrentSkipListMap<Wait, CompletableFuture<Void>> waiting = new ConcurrentSkipListMap<>();
    private final AtomicLong waits = new AtomicLong();

    public VersionWatch(Store store) {
        this.store = store;
    }

    /** Called by the consensus for each commit. */
    public void committed(Commit commit) {
        while (true) {
            Map.Entry<Wait, CompletableFuture<Void>> first = waiting.firstEntry();
            if (first == null || first.getKey().version() > commit.after().version()) {
                return;
            }
            waiting.remove(first.getKey());
            first.getValue().complete(null);
        }
    }

    /**
     * Completes once the local state has at least this version, either immediately or on the consensus thread. A caller
     * that stops waiting must cancel the future, because this manager may never reach the version.
     */
    public CompletableFuture<Void> reached(long version) {
        if (store.state().version() >= version) {
            return REACHED;
        }
        Wait wait = new Wait(version, waits.incrementAndGet());
        CompletableFuture<Void> reached = new CompletableFuture<>();
        waiting.put(wait, reached);
        var _ = reached.whenComplete((done, failure) -> waiting.remove(wait));
        if (store.state().version() >= version) {
            reached.complete(null);
        }
        return reached;
    }
}
