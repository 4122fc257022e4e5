package io.skep.apitypes.service;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A change to several services.
 *
 * @param services their names or IDs
 * @param action what happens to them
 * @param timeoutSeconds up to 999999 seconds; replaces the stop grace period of the present tasks
 * @param dryRun whether to only check the request
 */
public record ServiceChange(
        List<String> services,
        Action action,
        @Nullable Long timeoutSeconds,
        @OmitEmpty boolean dryRun) {
    /** The kinds of change. */
    public enum Action {
        /** Starts them, and the stopped services that they depend on. */
        START,
        /** Stops each after the tasks of those that depend on it. */
        STOP,
        /** Takes them down in the same order. Those with HTTPS routes lose these together. */
        DOWN,
        /** Removes all at once. */
        REMOVE,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * The order of a change.
     *
     * @param stages the first to change comes first
     */
    public record Order(List<Stage> stages) {}

    /**
     * Services that do not depend on each other.
     *
     * @param services their names
     */
    public record Stage(List<String> services) {}
}
