package io.skep.load;

import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.netty.channel.EventLoop;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Delivers the responses of one call or stream on the agents' event loop. gRPC would otherwise report deadline errors
 * on another thread.
 */
final class EventLoopObserver<T> implements StreamObserver<T> {
    private final EventLoop loop;
    private final Consumer<T> onMessage;
    private final Consumer<Status> onEnd;

    /** @param onEnd receives the final status, which is OK on success */
    EventLoopObserver(EventLoop loop, Consumer<T> onMessage, Consumer<Status> onEnd) {
        this.loop = loop;
        this.onMessage = onMessage;
        this.onEnd = onEnd;
    }

    /** Returns an observer for a unary call, which invokes exactly one of the callbacks. */
    static <T> EventLoopObserver<T> once(EventLoop loop, Consumer<T> onAnswer, Consumer<Status> onFailure) {
        return new EventLoopObserver<>(loop, onAnswer, status -> {
            if (!status.isOk()) {
                onFailure.accept(status);
            }
        });
    }

    @Override
    public void onNext(T value) {
        run(() -> onMessage.accept(value));
    }

    @Override
    public void onError(@Nullable Throwable failure) {
        run(() -> onEnd.accept(failure == null ? Status.UNKNOWN : Status.fromThrowable(failure)));
    }

    @Override
    public void onCompleted() {
        run(() -> onEnd.accept(Status.OK));
    }

    private void run(Runnable handler) {
        if (loop.inEventLoop()) {
            handler.run();
        } else {
            loop.execute(handler);
        }
    }
}
