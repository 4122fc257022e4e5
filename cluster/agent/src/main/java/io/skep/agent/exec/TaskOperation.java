package io.skep.agent.exec;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** An asynchronous operation on a task, started by a {@link TaskController}. */
public interface TaskOperation {
    /** Completes, exceptionally on failure, once the operation has finished and has no further side effects. */
    CompletionStage<Void> completion();

    /** Requests cancellation, after which the result is ignored. Never blocks. Idempotent. */
    void cancel();

    /** Returns a completed operation. */
    static TaskOperation done() {
        return of(CompletableFuture.completedFuture(null), () -> {});
    }

    /** Returns an operation that failed to start. */
    static TaskOperation failed(Throwable reason) {
        return of(CompletableFuture.failedFuture(reason), () -> {});
    }

    static TaskOperation of(CompletionStage<Void> ended, Runnable cancel) {
        return new TaskOperation() {
            @Override
            public CompletionStage<Void> completion() {
                return ended;
            }

            @Override
            public void cancel() {
                cancel.run();
            }
        };
    }
}
