package io.skep.manager.logs;

import com.google.common.util.concurrent.MoreExecutors;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.skep.control.model.CommandException;
import io.skep.control.model.Nodes;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.wire.CollectLogsRequest;
import io.skep.wire.CollectedLogs;
import io.skep.wire.LogMessage;
import io.skep.wire.LogRelayGrpc;
import io.skep.wire.LogSelector;
import io.skep.wire.Node;
import io.skep.wire.SubscribeLogsMessage;
import io.skep.wire.SubscriptionMessage;
import io.skep.wire.Task;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects the logs of one subscription from all managers, for a client of this manager.
 *
 * <p>Every manager is queried, because any of them may hold the session of a node that runs a selected task. Without
 * follow, the stream ends when every manager has listed the nodes that it subscribed and all of them are done.
 * Unreachable nodes are named in a final warning. A node that is ready but has no session is probably reconnecting, so
 * the managers are queried for it again for a limited time.
 *
 * <p>Events from all sources are handled on a sequential executor, which owns the state and calls the client. The
 * client may block; at most one message per source is queued meanwhile.
 */
public final class ClusterLogReader implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterLogReader.class);

    /** Longer than an agent's longest backoff between sessions. */
    private static final Duration RECONNECT_TIMEOUT = Duration.ofSeconds(10);

    private static final Duration RETRY_INTERVAL = Duration.ofMillis(250);

    private final SubscriptionMessage subscription;
    private final LogBroker broker;
    private final ManagerEnvironment ports;
    private final Deadline reconnectDeadline;
    private final Consumer<SubscribeLogsMessage> onMessage;
    private final Consumer<String> onEnd;
    private final Executor deliveries;

    // Confined to the deliveries executor.
    private final Set<String> missing = new TreeSet<>();
    private final Set<String> serving = new HashSet<>();
    private final Set<String> done = new HashSet<>();
    private final List<String> failures = new ArrayList<>();
    private int silentManagers;
    private boolean waitsForRetry;

    // Under the lock of this object.
    private final List<RemoteSource> remotes = new ArrayList<>();
    private LogBroker.@Nullable Subscription local;
    private volatile boolean ended;

    private ClusterLogReader(
            SubscriptionMessage subscription,
            LogBroker broker,
            ManagerEnvironment ports,
            Consumer<SubscribeLogsMessage> onMessage,
            Consumer<String> onEnd) {
        this.subscription = subscription;
        this.broker = broker;
        this.ports = ports;
        this.reconnectDeadline = Deadline.after(RECONNECT_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS, ports.ticker());
        this.deliveries = MoreExecutors.newSequentialExecutor(ports.executor());
        this.onMessage = onMessage;
        this.onEnd = onEnd;
    }

    /**
     * Starts reading logs.
     *
     * @param state used to look up the selected tasks
     * @throws CommandException RESOURCE_EXHAUSTED if there are too many subscriptions
     */
    public static ClusterLogReader start(
            SubscriptionMessage subscription,
            ClusterState state,
            LogBroker broker,
            ManagerEnvironment ports,
            Consumer<SubscribeLogsMessage> onMessage,
            Consumer<String> onEnd) {
        ClusterLogReader reader = new ClusterLogReader(subscription, broker, ports, onMessage, onEnd);
        reader.missing.addAll(LogBroker.nodes(state, subscription));
        for (Task task : LogBroker.tasks(state, subscription)) {
            if (task.getNodeId().isEmpty()) {
                reader.failures.add("task " + task.getId() + " has not been scheduled");
            }
        }
        try {
            reader.collect(subscription);
        } catch (StatusRuntimeException e) {
            reader.end();
            throw new CommandException(
                    CommandException.Code.RESOURCE_EXHAUSTED,
                    String.valueOf(e.getStatus().getDescription()));
        }
        return reader;
    }

    private void collect(SubscriptionMessage wanted) {
        List<Member> others = ports.consensus().members().stream()
                .filter(member -> !member.nodeId().equals(ports.consensus().selfId()))
                .toList();
        silentManagers = 1 + others.size();
        for (Member other : others) {
            collectFrom(other, wanted);
        }
        collectHere(wanted);
    }

    private void collectFrom(Member other, SubscriptionMessage wanted) {
        RemoteSource remote = new RemoteSource();
        CollectLogsRequest request =
                CollectLogsRequest.newBuilder().setSubscription(wanted).build();
        synchronized (this) {
            remotes.add(remote);
        }
        try {
            Context.ROOT.run(() -> LogRelayGrpc.newStub(ports.peers().to(other.nodeId(), other.address()))
                    .collect(request, remote));
        } catch (RuntimeException e) {
            remote.onError(e);
        }
    }

    private void collectHere(SubscriptionMessage wanted) {
        LogBroker.Subscription collection = broker.subscribe(wanted, new LocalSource());
        boolean over;
        synchronized (this) {
            local = collection;
            over = ended;
        }
        if (over) {
            collection.close();
        }
    }

    private void deliver(Runnable what) {
        try {
            deliveries.execute(what);
        } catch (RejectedExecutionException e) {
            LOG.debug("log broker: stopping, dropping log delivery");
        }
    }

    private CompletableFuture<Void> lines(List<LogMessage> messages) {
        CompletableFuture<Void> taken = new CompletableFuture<>();
        deliver(() -> {
            try {
                if (!ended) {
                    onMessage.accept(SubscribeLogsMessage.newBuilder()
                            .addAllMessages(messages)
                            .build());
                }
            } finally {
                taken.complete(null);
            }
        });
        return taken;
    }

    private void serving(Collection<String> nodeIds) {
        deliver(() -> {
            silentManagers--;
            serving.addAll(nodeIds);
            missing.removeAll(nodeIds);
            endIfDone();
        });
    }

    private void done(String nodeId, String failure) {
        deliver(() -> {
            if (!failure.isEmpty()) {
                failures.add(failure);
            }
            done.add(nodeId);
            endIfDone();
        });
    }

    private void endIfDone() {
        if (subscription.getOptions().getFollow()
                || silentManagers > 0
                || !done.containsAll(serving)
                || waitsForRetry) {
            return;
        }
        LogSelector reconnecting = selectReconnecting();
        if (reconnectDeadline.isExpired() || reconnecting.equals(LogSelector.getDefaultInstance())) {
            finish();
            return;
        }
        waitsForRetry = true;
        closeSources();
        var _ = ports.executor()
                .schedule(() -> deliver(() -> retry(reconnecting)), RETRY_INTERVAL.toNanos(), TimeUnit.NANOSECONDS);
    }

    /** Returns the part of the selection on ready nodes that no manager has served. */
    private LogSelector selectReconnecting() {
        if (missing.isEmpty()) {
            return LogSelector.getDefaultInstance();
        }
        ClusterState state = ports.store().state();
        Predicate<String> reconnecting = nodeId -> {
            Node node = state.nodes().get(nodeId);
            return missing.contains(nodeId) && node != null && !Nodes.isDown(node);
        };
        return LogSelector.newBuilder()
                .addAllNodeIds(subscription.getSelector().getNodeIdsList().stream()
                        .filter(reconnecting)
                        .toList())
                .addAllTaskIds(LogBroker.tasks(state, subscription).stream()
                        .filter(task -> reconnecting.test(task.getNodeId()))
                        .map(Task::getId)
                        .toList())
                .build();
    }

    private void retry(LogSelector selector) {
        waitsForRetry = false;
        if (ended) {
            return;
        }
        try {
            collect(subscription.toBuilder()
                    .setId(ports.ids().nextId())
                    .setSelector(selector)
                    .build());
        } catch (StatusRuntimeException e) {
            finish();
        }
        if (ended) {
            closeSources();
        }
    }

    private void finish() {
        if (!end()) {
            return;
        }
        for (String nodeId : missing) {
            failures.add("node " + nodeId + " is not available");
        }
        onEnd.accept(
                failures.isEmpty()
                        ? ""
                        : "warning: incomplete log stream. some logs could not be retrieved for the following reasons: "
                                + String.join(", ", failures));
    }

    /** Closes all log sources; returns false if the reader was already closed. */
    private boolean end() {
        synchronized (this) {
            if (ended) {
                return false;
            }
            ended = true;
        }
        closeSources();
        return true;
    }

    private void closeSources() {
        List<RemoteSource> open;
        LogBroker.Subscription collection;
        synchronized (this) {
            open = new ArrayList<>(remotes);
            remotes.clear();
            collection = local;
            local = null;
        }
        open.forEach(RemoteSource::cancel);
        if (collection != null) {
            collection.close();
        }
    }

    /** Stops reading. No callback starts after this returns, but one in progress may still finish. */
    @Override
    public void close() {
        end();
    }

    private final class LocalSource implements LogBrokerSink {
        @Override
        public void onSubscribed(Collection<String> nodeIds) {
            ClusterLogReader.this.serving(nodeIds);
        }

        @Override
        public CompletableFuture<Void> onMessages(List<LogMessage> messages) {
            return ClusterLogReader.this.lines(messages);
        }

        @Override
        public void onNodeDone(String nodeId, String failure) {
            ClusterLogReader.this.done(nodeId, failure);
        }
    }

    /** The logs relayed by another manager. An unreachable manager counts as serving no nodes. */
    private final class RemoteSource implements ClientResponseObserver<CollectLogsRequest, CollectedLogs> {
        private final Set<String> open = new LinkedHashSet<>();
        private volatile @Nullable ClientCallStreamObserver<CollectLogsRequest> call;
        private boolean spoke;

        @Override
        public void beforeStart(ClientCallStreamObserver<CollectLogsRequest> started) {
            started.disableAutoRequestWithInitial(1);
            call = started;
        }

        private void request() {
            ClientCallStreamObserver<CollectLogsRequest> known = call;
            if (known != null) {
                known.request(1);
            }
        }

        void cancel() {
            ClientCallStreamObserver<CollectLogsRequest> known = call;
            if (known != null) {
                known.cancel("log subscription closed", null);
            }
        }

        @Override
        public void onNext(CollectedLogs message) {
            if (!spoke) {
                spoke = true;
                open.addAll(message.getServingNodeIdsList());
                serving(message.getServingNodeIdsList());
            }
            if (!message.getDoneNodeId().isEmpty()) {
                open.remove(message.getDoneNodeId());
                done(message.getDoneNodeId(), message.getFailure());
            }
            if (message.getMessagesCount() > 0) {
                var _ = lines(message.getMessagesList()).thenRun(this::request);
            } else {
                request();
            }
        }

        @Override
        public void onError(Throwable failure) {
            if (!spoke) {
                spoke = true;
                serving(List.of());
            }
            for (String nodeId : open) {
                done(nodeId, "node " + nodeId + " disconnected unexpectedly");
            }
        }

        @Override
        public void onCompleted() {
            onError(new IllegalStateException("the other manager is stopping"));
        }
    }
}
