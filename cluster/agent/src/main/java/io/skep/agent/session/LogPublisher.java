package io.skep.agent.session;

import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import io.skep.agent.exec.TaskLogSink;
import io.skep.wire.LogBrokerGrpc;
import io.skep.wire.LogMessage;
import io.skep.wire.PublishLogsMessage;
import io.skep.wire.PublishLogsResponse;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes the log messages of one subscription to the manager.
 *
 * <p>Buffers nothing beyond the gRPC stream: a log reader waits until the stream is ready. Thread-safe.
 */
final class LogPublisher implements TaskLogSink, ClientResponseObserver<PublishLogsMessage, PublishLogsResponse> {
    private static final Logger LOG = LoggerFactory.getLogger(LogPublisher.class);

    private final String subscriptionId;
    private @Nullable ClientCallStreamObserver<PublishLogsMessage> call;
    private @Nullable CompletableFuture<Boolean> ready;
    private boolean over;

    LogPublisher(String subscriptionId) {
        this.subscriptionId = subscriptionId;
    }

    /** Opens the stream to the manager. */
    void open(LogBrokerGrpc.LogBrokerStub broker) {
        var _ = broker.publishLogs(this);
    }

    @Override
    public void beforeStart(ClientCallStreamObserver<PublishLogsMessage> stream) {
        synchronized (this) {
            call = stream;
        }
        stream.setOnReadyHandler(this::onReady);
    }

    private void onReady() {
        CompletableFuture<Boolean> waiting;
        synchronized (this) {
            if (!over && (call == null || !call.isReady())) {
                return;
            }
            waiting = ready;
            ready = null;
        }
        if (waiting != null) {
            waiting.complete(!isClosed());
        }
    }

    private synchronized boolean isClosed() {
        return over;
    }

    @Override
    public synchronized CompletionStage<Boolean> write(LogMessage message) {
        if (over || call == null) {
            return CompletableFuture.completedFuture(false);
        }
        call.onNext(PublishLogsMessage.newBuilder()
                .setSubscriptionId(subscriptionId)
                .addMessages(message)
                .build());
        if (call.isReady()) {
            return CompletableFuture.completedFuture(true);
        }
        if (ready == null) {
            ready = new CompletableFuture<>();
        }
        return ready;
    }

    @Override
    public void onEnd() {
        synchronized (this) {
            if (!over && call != null) {
                call.onNext(PublishLogsMessage.newBuilder()
                        .setSubscriptionId(subscriptionId)
                        .setClose(true)
                        .build());
                call.onCompleted();
            }
            over = true;
        }
        onReady();
    }

    @Override
    public void onNext(PublishLogsResponse value) {
        // The response is empty.
    }

    @Override
    public void onError(Throwable t) {
        LOG.debug("agent: log subscription {} ended: {}", subscriptionId, t.getMessage());
        stop();
    }

    @Override
    public void onCompleted() {
        stop();
    }

    private void stop() {
        synchronized (this) {
            over = true;
        }
        onReady();
    }
}
