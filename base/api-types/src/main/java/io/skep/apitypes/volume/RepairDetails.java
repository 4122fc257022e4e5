package io.skep.apitypes.volume;

import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The condition of a synchronously replicated volume, and its last repair.
 *
 * @param state of the repair
 * @param result what it has done, or why it has failed
 * @param primary the primary's node
 * @param standby the standby's node; empty if there is none
 * @param damaged whether the file system has recorded an error, or cannot be mounted
 * @param differingBytes how much differs between the two copies
 * @param differingFiles some of the files that this belongs to
 * @param comparedAt when the last complete comparison ended
 */
public record RepairDetails(
        State state,
        String result,
        String primary,
        String standby,
        boolean damaged,
        long differingBytes,
        List<String> differingFiles,
        @Nullable Instant comparedAt) {
    /**
     * The request for a repair.
     *
     * @param from the primary's node, to keep its copy where the two differ; if empty, that needs evidence
     */
    public record Request(String from) {}

    /** The state of a repair. */
    public enum State {
        /** There has been none. */
        NONE,
        /** The copies are compared while the tasks run. */
        COMPARING,
        /** The tasks are stopping. */
        STOPPING,
        /** The file system is checked and corrected. */
        CHECKING,
        /** The file system has no errors. */
        SUCCEEDED,
        /** The repair was given up. */
        FAILED,
        /** A value of a newer release. */
        UNKNOWN
    }
}
