package io.skep.manager.logs;

import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.manager.rpc.AsyncResponses;
import io.skep.manager.rpc.RpcCaller;
import io.skep.wire.ListenSubscriptionsRequest;
import io.skep.wire.LogBrokerGrpc;
import io.skep.wire.LogMessage;
import io.skep.wire.PublishLogsMessage;
import io.skep.wire.PublishLogsResponse;
import io.skep.wire.SubscriptionMessage;
import org.jspecify.annotations.Nullable;

/** The LogBroker gRPC service, through which nodes receive subscriptions and publish log messages. */
public final class LogBrokerService extends LogBrokerGrpc.LogBrokerImplBase {
    private final LogBroker broker;

    public LogBrokerService(LogBroker broker) {
        this.broker = broker;
    }

    @Override
    public void listenSubscriptions(ListenSubscriptionsRequest request, StreamObserver<SubscriptionMessage> response) {
        ServerCallStreamObserver<SubscriptionMessage> out = (ServerCallStreamObserver<SubscriptionMessage>) response;
        LogBroker.Listener listener = new LogBroker.Listener(RpcCaller.current().nodeId(), out);
        out.setOnCancelHandler(() -> broker.removeListener(listener));
        broker.listen(listener);
    }

    @Override
    public StreamObserver<PublishLogsMessage> publishLogs(StreamObserver<PublishLogsResponse> response) {
        return new PublishStream(
                RpcCaller.current().nodeId(), (ServerCallStreamObserver<PublishLogsResponse>) response);
    }

    /** The messages of one node for one subscription. Requests the next batch after the previous one is delivered. */
    private final class PublishStream implements StreamObserver<PublishLogsMessage> {
        private final String nodeId;
        private final ServerCallStreamObserver<PublishLogsResponse> response;
        private LogBroker.@Nullable Subscription collection;
        private String subscriptionId = "";
        private boolean over;

        PublishStream(String nodeId, ServerCallStreamObserver<PublishLogsResponse> response) {
            this.nodeId = nodeId;
            this.response = response;
            AsyncResponses.ignoreCancellation(response);
            response.disableAutoRequest();
            response.request(1);
        }

        @Override
        public void onNext(PublishLogsMessage message) {
            if (over) {
                return;
            }
            Status refusal = check(message);
            LogBroker.Subscription current = collection;
            if (refusal != null || current == null) {
                over = true;
                response.onError((refusal == null ? Status.NOT_FOUND : refusal).asRuntimeException());
                return;
            }
            if (message.getMessagesCount() > 0) {
                var _ = current.sink().onMessages(message.getMessagesList()).thenRun(() -> response.request(1));
            } else {
                response.request(1);
            }
            if (message.getClose()) {
                finish(current, "");
            }
        }

        private @Nullable Status check(PublishLogsMessage message) {
            if (message.getSubscriptionId().isEmpty()) {
                return Status.INVALID_ARGUMENT.withDescription("log message must have a subscription id");
            }
            if (subscriptionId.isEmpty()) {
                subscriptionId = message.getSubscriptionId();
                collection = broker.find(subscriptionId);
                if (collection == null) {
                    return Status.NOT_FOUND.withDescription("log subscription " + subscriptionId + " not found");
                }
            } else if (!subscriptionId.equals(message.getSubscriptionId())) {
                return Status.INVALID_ARGUMENT.withDescription(
                        "all messages of a log stream must have the same subscription id");
            }
            for (LogMessage line : message.getMessagesList()) {
                if (!line.getContext().getNodeId().equals(nodeId)) {
                    return Status.PERMISSION_DENIED.withDescription("a node may only publish its own log messages");
                }
            }
            return null;
        }

        private void finish(LogBroker.Subscription current, String failure) {
            if (current.markDone(nodeId)) {
                current.sink().onNodeDone(nodeId, failure);
            }
        }

        @Override
        public void onError(Throwable failure) {
            LogBroker.Subscription current = collection;
            if (current != null) {
                finish(current, "node " + nodeId + " disconnected unexpectedly");
            }
        }

        @Override
        public void onCompleted() {
            if (over) {
                return;
            }
            LogBroker.Subscription current = collection;
            if (current != null) {
                finish(current, "");
            }
            response.onNext(PublishLogsResponse.getDefaultInstance());
            response.onCompleted();
        }
    }
}
