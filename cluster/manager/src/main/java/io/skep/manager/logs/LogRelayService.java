package io.skep.manager.logs;

import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.wire.CollectLogsRequest;
import io.skep.wire.CollectedLogs;
import io.skep.wire.LogMessage;
import io.skep.wire.LogRelayGrpc;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The LogRelay gRPC service, which collects logs for subscribers on other managers. */
public final class LogRelayService extends LogRelayGrpc.LogRelayImplBase {
    private final LogBroker broker;

    public LogRelayService(LogBroker broker) {
        this.broker = broker;
    }

    @Override
    public void collect(CollectLogsRequest request, StreamObserver<CollectedLogs> response) {
        Relay relay = new Relay((ServerCallStreamObserver<CollectedLogs>) response);
        try {
            LogBroker.Subscription collection = broker.subscribe(request.getSubscription(), relay);
            relay.out.setOnCancelHandler(() -> {
                relay.end();
                collection.close();
            });
        } catch (StatusRuntimeException e) {
            response.onError(e);
        }
    }

    /** Forwards log messages at the pace of the other manager. Queues at most one batch per publishing node. */
    private static final class Relay implements LogBrokerSink {
        private record Item(CollectedLogs message, CompletableFuture<Void> sent) {}

        private final ServerCallStreamObserver<CollectedLogs> out;
        private final ArrayDeque<Item> queue = new ArrayDeque<>();
        private boolean ended;

        Relay(ServerCallStreamObserver<CollectedLogs> out) {
            this.out = out;
            out.setOnReadyHandler(this::flush);
        }

        private void flush() {
            List<Item> sent = new ArrayList<>();
            synchronized (this) {
                while (!queue.isEmpty() && (ended || out.isReady())) {
                    Item item = queue.remove();
                    if (!ended) {
                        out.onNext(item.message());
                    }
                    sent.add(item);
                }
            }
            sent.forEach(item -> item.sent().complete(null));
        }

        private void end() {
            synchronized (this) {
                ended = true;
            }
            flush();
        }

        private CompletableFuture<Void> send(CollectedLogs.Builder message) {
            Item item = new Item(message.build(), new CompletableFuture<>());
            synchronized (this) {
                queue.add(item);
            }
            flush();
            return item.sent();
        }

        @Override
        public void onSubscribed(Collection<String> nodeIds) {
            var _ = send(CollectedLogs.newBuilder().addAllServingNodeIds(nodeIds));
        }

        @Override
        public CompletableFuture<Void> onMessages(List<LogMessage> messages) {
            return send(CollectedLogs.newBuilder().addAllMessages(messages));
        }

        @Override
        public void onNodeDone(String nodeId, String failure) {
            var _ = send(CollectedLogs.newBuilder().setDoneNodeId(nodeId).setFailure(failure));
        }
    }
}
