package io.skep.agent;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** An asynchronous operation on a task, started by a {@link Controller}. */
public interface Operation {
    /** Completes, exceptionally on failure, once the operation has finished and has no further side effects. */
    CompletionStage<Void> ended();

    /** Requests cancellation, after which the result is ignored. Never blocks. Idempotent. */
    void cancel();

    /** Returns a completed operation. */
    static Operation done() {
        return of(CompletableFuture.completedFuture(null), () -> {});
    }

    /** Returns an operation that failed to start. */
    static Operation failed(Throwable reason) {
        return of(CompletableFuture.failedFuture(reason), () -> {});
    }

    static Operation of(CompletionStage<Void> ended, Runnable cancel) {
        return new Operation() {
            @Override
            public CompletionStage<Void> ended() {
                return ended;
            }

            @Override
            public void cancel() {
                cancel.run();
            }
        };
    }
}
