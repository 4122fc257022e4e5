package io.skep.engine.gc;

import java.nio.file.Path;
import java.time.Instant;

/**
 * An image or a build cache entry that may be removed to free disk space.
 *
 * @param description for the log
 * @param disk a path on the file system that stores it
 */
public record Reclaimable(String description, Path disk, Instant lastUsed, Removal removal) {
    /** Removes the item, and returns once its space is free. */
    @FunctionalInterface
    public interface Removal {
        /** Returns false if the item turns out to be needed. */
        boolean run() throws InterruptedException;
    }
}
