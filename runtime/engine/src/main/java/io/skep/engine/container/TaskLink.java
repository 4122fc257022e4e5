package io.skep.engine.container;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Links a container to its swarm task. Some tasks go on while a client has stopped their container, and then have to
 * prepare its next start, as they did the first. Thread-safe.
 */
public final class TaskLink {
    /** After its start, the daemon serves requests a moment before it has resumed its tasks. */
    private static final Duration RESUMPTION_MAX = Duration.ofSeconds(10);

    /** The task's side of the link. */
    public interface Owner {
        /** Returns whether the task goes on if a client stops the container, or does so now. */
        boolean outlastsStop();

        /** Calls {@link Container#startForTask}, and returns true; or returns false if the task has ended. */
        boolean startAgain();
    }

    private final CompletableFuture<Owner> owner = new CompletableFuture<>();

    TaskLink() {}

    public void setOwner(Owner task) {
        owner.obtrudeValue(task);
    }

    /** See {@link Owner#outlastsStop}. */
    public boolean outlastsStop() {
        return owner.isDone() && owner.join().outlastsStop();
    }

    /** @param recovered whether the container has exited under an earlier daemon */
    boolean startAgain(boolean recovered) {
        try {
            return owner.get(recovered ? RESUMPTION_MAX.toMillis() : 0, TimeUnit.MILLISECONDS)
                    .startAgain();
        } catch (TimeoutException | ExecutionException _) {
            return false;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
