package io.skep.engine.gate;

import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.CreateContainer;
import java.util.Optional;

/**
 * Learns of each step of an update before it takes effect, whichever program makes it. A method may delay its step for
 * a bounded time, and never fails it. No container's lock is held meanwhile.
 */
public interface UpdateWatch {
    UpdateWatch NONE = new UpdateWatch() {};

    /**
     * The image that a new container gets in place of the one that it names.
     *
     * @param reason for the client
     */
    record Substitute(String imageId, String reason) {}

    /** Returns what to tell the client about a tag that it has just pulled. */
    default Optional<String> pulled(String name) {
        return Optional.empty();
    }

    /** Called before a client creates a container. */
    default Optional<Substitute> creating(String name, CreateContainer request) {
        return Optional.empty();
    }

    /** Called after a client has created a container. */
    default void created(ContainerRecord container) {}

    /** Called before a restore, a move or an adoption creates a container. Its image is no update. */
    default void restoring(ContainerRecord container) {}

    /** Called before a client stops a container. */
    default void stopping(ContainerRecord container) {}

    /** Called before each start, except those of restart policies and tasks. */
    default void starting(ContainerRecord container) {}
}
