package io.skep.manager.logs;

import io.skep.wire.LogMessage;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Receives the log messages of a subscription. Methods do not block; each source's messages arrive in order. */
interface LogBrokerSink {
    /** The subscription was sent to these nodes. */
    void onSubscribed(Collection<String> nodeIds);

    /**
     * Accepts log messages.
     *
     * @return completes, never exceptionally, when the source may send more; this provides backpressure
     */
    CompletableFuture<Void> onMessages(List<LogMessage> messages);

    /** A node has finished. The failure explains missing messages, or is empty. */
    void onNodeDone(String nodeId, String failure);
}
