package io.skep.manager.logs;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Store;
import io.skep.wire.LogSelector;
import io.skep.wire.SubscriptionMessage;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Connects log subscribers with the nodes that have a session on this manager.
 *
 * <p>A subscription is sent to each node that runs a selected task and, with follow, to nodes that are assigned one
 * later or that reconnect. The subscriber may be on this manager or relayed from another. At most
 * {@value #SUBSCRIPTIONS_MAX} subscriptions are served at a time.
 */
public final class LogBroker {
    private static final int SUBSCRIPTIONS_MAX = 1000;

    private final Store store;
    private final Executor executor;
    private final ConcurrentHashMap<String, Listener> listeners = new ConcurrentHashMap<>();
    private final ConcurrentHashMap<String, Subscription> collections = new ConcurrentHashMap<>();

    public LogBroker(Store store, Executor executor) {
        this.store = store;
        this.executor = executor;
    }

    /** The subscription stream of one node. */
    static final class Listener {
        private final String nodeId;
        private final ServerCallStreamObserver<SubscriptionMessage> out;

        Listener(String nodeId, ServerCallStreamObserver<SubscriptionMessage> out) {
            this.nodeId = nodeId;
            this.out = out;
        }

        private void send(SubscriptionMessage message) {
            synchronized (out) {
                if (!out.isCancelled()) {
                    out.onNext(message);
                }
            }
        }
    }

    /** One subscription, limited to the nodes that have a session on this manager. */
    final class Subscription implements AutoCloseable {
        private final SubscriptionMessage subscription;
        private final LogBrokerSink sink;
        private final Set<String> asked = new LinkedHashSet<>();

        private Subscription(SubscriptionMessage subscription, LogBrokerSink sink) {
            this.subscription = subscription;
            this.sink = sink;
        }

        LogBrokerSink sink() {
            return sink;
        }

        private void begin() {
            Set<String> wanted = nodes(store.state(), subscription);
            List<Listener> serving = new ArrayList<>();
            for (String nodeId : wanted) {
                Listener listener = listeners.get(nodeId);
                if (listener != null) {
                    serving.add(listener);
                }
            }
            sink.onSubscribed(serving.stream().map(listener -> listener.nodeId).toList());
            for (Listener listener : serving) {
                sendSubscription(listener);
                if (listeners.get(listener.nodeId) != listener) {
                    onDisconnected(listener);
                }
            }
        }

        private void onDisconnected(Listener listener) {
            if (markDone(listener.nodeId)) {
                sink.onNodeDone(listener.nodeId, "node " + listener.nodeId + " disconnected unexpectedly");
            }
        }

        private synchronized void sendSubscription(Listener listener) {
            if (asked.add(listener.nodeId)) {
                listener.send(subscription);
            }
        }

        /** Marks a node as done; returns whether it was subscribed and not done yet. */
        synchronized boolean markDone(String nodeId) {
            return asked.remove(nodeId);
        }

        private void sendIfSelected(Task task) {
            Listener listener = listeners.get(task.getNodeId());
            if (listener != null && selects(subscription.getSelector(), task)) {
                sendSubscription(listener);
            }
        }

        /** Closes the subscription on all nodes. */
        @Override
        public synchronized void close() {
            collections.remove(subscription.getId(), this);
            for (String nodeId : asked) {
                Listener listener = listeners.get(nodeId);
                if (listener != null) {
                    listener.send(subscription.toBuilder().setClose(true).build());
                }
            }
            asked.clear();
        }
    }

    /** Collects the selected log messages until the returned subscription is closed. */
    Subscription subscribe(SubscriptionMessage subscription, LogBrokerSink sink) {
        Subscription made = new Subscription(subscription, sink);
        if (collections.size() >= SUBSCRIPTIONS_MAX) {
            throw Status.RESOURCE_EXHAUSTED
                    .withDescription("too many log subscriptions: the limit is " + SUBSCRIPTIONS_MAX)
                    .asRuntimeException();
        }
        collections.put(subscription.getId(), made);
        made.begin();
        return made;
    }

    @Nullable
    Subscription find(String subscriptionId) {
        return collections.get(subscriptionId);
    }

    /** Registers a node and sends it the subscriptions with follow that select it. */
    void listen(Listener listener) {
        Listener former = listeners.put(listener.nodeId, listener);
        if (former != null) {
            synchronized (former.out) {
                if (!former.out.isCancelled()) {
                    former.out.onError(Status.ABORTED
                            .withDescription("replaced by a new subscription stream from the same node")
                            .asRuntimeException());
                }
            }
        }
        for (Subscription collection : collections.values()) {
            if (collection.subscription.getOptions().getFollow()
                    && nodes(store.state(), collection.subscription).contains(listener.nodeId)) {
                collection.sendSubscription(listener);
            }
        }
    }

    /** Unregisters a disconnected node, whose remaining messages will not arrive. */
    void removeListener(Listener listener) {
        if (!listeners.remove(listener.nodeId, listener)) {
            return;
        }
        for (Subscription collection : collections.values()) {
            executor.execute(() -> collection.onDisconnected(listener));
        }
    }

    /** Sends subscriptions with follow to the nodes that a commit assigns a selected task to. */
    public void committed(Commit commit) {
        if (collections.isEmpty()) {
            return;
        }
        List<Task> given = new ArrayList<>();
        for (Event<?> event : commit.events()) {
            Event<Task> changed = event.as(Kind.TASK);
            Task task = changed == null ? null : changed.after();
            if (task != null && task.getStatus().getState() == TaskState.ASSIGNED) {
                given.add(task);
            }
        }
        if (given.isEmpty()) {
            return;
        }
        executor.execute(() -> {
            for (Subscription collection : collections.values()) {
                if (collection.subscription.getOptions().getFollow()) {
                    given.forEach(collection::sendIfSelected);
                }
            }
        });
    }

    /** Returns the selected nodes and the nodes of the selected tasks. */
    static Set<String> nodes(ClusterState state, SubscriptionMessage subscription) {
        Set<String> found = new LinkedHashSet<>();
        for (Task task : tasks(state, subscription)) {
            if (!task.getNodeId().isEmpty()) {
                found.add(task.getNodeId());
            }
        }
        found.addAll(subscription.getSelector().getNodeIdsList());
        return found;
    }

    /**
     * Returns the explicitly selected tasks, and the tasks of the selected services that may have a log. With follow,
     * includes tasks that have not started yet, because they may exit immediately.
     */
    static List<Task> tasks(ClusterState state, SubscriptionMessage subscription) {
        LogSelector selector = subscription.getSelector();
        TaskState first = subscription.getOptions().getFollow() ? TaskState.ASSIGNED : TaskState.STARTING;
        List<Task> found = new ArrayList<>();
        for (String taskId : selector.getTaskIdsList()) {
            Task task = state.tasks().get(taskId);
            if (task != null) {
                found.add(task);
            }
        }
        for (String serviceId : selector.getServiceIdsList()) {
            for (Task task : state.tasksOfService(serviceId)) {
                if (task.getStatus().getState().getNumber() >= first.getNumber()) {
                    found.add(task);
                }
            }
        }
        return found;
    }

    private static boolean selects(LogSelector selector, Task task) {
        return selector.getTaskIdsList().contains(task.getId())
                || selector.getServiceIdsList().contains(task.getServiceId())
                || selector.getNodeIdsList().contains(task.getNodeId());
    }
}
