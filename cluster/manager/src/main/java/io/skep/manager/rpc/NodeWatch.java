package io.skep.manager.rpc;

import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Store;
import io.skep.wire.Node;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Notifies waiters of changes to a node. Waiters are indexed by node, so a commit touches only the affected ones. */
public final class NodeWatch {
    /** Tests each state of the node to decide whether the wait is over. */
    @FunctionalInterface
    public interface Condition {
        /** Called by one thread at a time, with null if the node does not exist. */
        boolean met(@Nullable Node node);
    }

    /** One wait, from {@link #start} until its condition is met or it is closed. */
    public final class Waiter implements AutoCloseable {
        private final String nodeId;
        private final Condition condition;
        private boolean over;

        private Waiter(String nodeId, Condition condition) {
            this.nodeId = nodeId;
            this.condition = condition;
        }

        public synchronized void start() {
            if (!over) {
                add(this);
                check();
            }
        }

        private synchronized void check() {
            if (!over && condition.met(store.state().nodes().get(nodeId))) {
                close();
            }
        }

        @Override
        public synchronized void close() {
            over = true;
            remove(this);
        }
    }

    private final Store store;
    private final Executor executor;
    private final Map<String, Set<Waiter>> waiters = new LinkedHashMap<>();

    /** Creates a watch that evaluates conditions on the executor. */
    public NodeWatch(Store store, Executor executor) {
        this.store = store;
        this.executor = executor;
    }

    public Waiter waiter(String nodeId, Condition condition) {
        return new Waiter(nodeId, condition);
    }

    private synchronized void add(Waiter waiter) {
        waiters.computeIfAbsent(waiter.nodeId, id -> new LinkedHashSet<>()).add(waiter);
    }

    private synchronized void remove(Waiter waiter) {
        waiters.computeIfPresent(waiter.nodeId, (id, known) -> {
            known.remove(waiter);
            return known.isEmpty() ? null : known;
        });
    }

    /** Called by the consensus for each commit. */
    public void committed(Commit commit) {
        for (Waiter waiter : affectedWaiters(commit)) {
            executor.execute(waiter::check);
        }
    }

    private synchronized List<Waiter> affectedWaiters(Commit commit) {
        List<Waiter> found = new ArrayList<>();
        if (waiters.isEmpty()) {
            return found;
        }
        if (commit.reset()) {
            waiters.values().forEach(found::addAll);
            return found;
        }
        for (Event<?> event : commit.events()) {
            Event<Node> changed = event.as(Kind.NODE);
            if (changed != null) {
                found.addAll(waiters.getOrDefault(changed.id(), Set.of()));
            }
        }
        return found;
    }
}
