package io.skep.api;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Writes a streamed response with backpressure, and runs callbacks when the client disconnects or the server stops.
 * Thread-safe.
 */
final class ResponseWriter {
    private final Channel channel;
    private final List<Runnable> actions = new ArrayList<>();
    private final AtomicReference<ChannelFuture> last;
    private boolean ended;

    ResponseWriter(Channel channel) {
        this.channel = channel;
        last = new AtomicReference<>(channel.newSucceededFuture());
    }

    /**
     * Writes a message. When more waits to be sent than the channel's high-water mark, so does the caller, until the
     * connection took all but this message: a slow client slows down whoever writes, who makes the next piece while the
     * client reads this one, and the lines of a log do not wait one by one.
     *
     * @throws IOException when the client is gone
     */
    void write(Object message) throws IOException, InterruptedException {
        awaitCapacity(channel.writeAndFlush(message));
    }

    /** Waits as {@link #write} does, after a write that the caller has started. */
    void awaitCapacity(ChannelFuture written) throws IOException, InterruptedException {
        ChannelFuture before = last.getAndSet(written);
        boolean underWay = !written.isDone() && channel.isActive();
        if (underWay && channel.isWritable()) {
            return;
        }
        ChannelFuture awaited = underWay ? before : written;
        if (!awaited.isDone()) {
            // Not with await() of Netty, which wakes a virtual thread by way of two others.
            CompletableFuture<Void> taken = new CompletableFuture<>();
            awaited.addListener(_ -> taken.complete(null));
            try {
                taken.get();
            } catch (ExecutionException e) {
                throw new IllegalStateException(e);
            }
        }
        if (!awaited.isSuccess()) {
            throw new IOException("client disconnected", awaited.cause());
        }
    }

    /** Has something done at the end; at once if that was already. */
    void onEnd(Runnable action) {
        synchronized (actions) {
            if (!ended) {
                actions.add(action);
                return;
            }
        }
        action.run();
    }

    /** The client is gone, or the server stops. */
    void end() {
        List<Runnable> due;
        synchronized (actions) {
            ended = true;
            due = List.copyOf(actions);
            actions.clear();
        }
        due.forEach(Runnable::run);
    }
}
