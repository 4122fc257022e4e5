package io.skep.apitypes.volume;

import io.skep.apitypes.json.OmitEmpty;
import java.util.List;

/**
 * The status of a rename.
 *
 * @param phase its progress
 * @param error why it failed
 * @param node the node that has the data
 * @param nodeDown whether that node cannot be reached
 * @param replaced the volume that keeps the former data of the new name; empty if there was none
 * @param from the old name
 * @param to the new name
 */
public record RenameDetails(
        Phase phase, @OmitEmpty String error, String node, boolean nodeDown, String replaced, Side from, Side to) {
    /**
     * The rename to wait for.
     *
     * @param id the rename's {@code ID}; required
     * @param to the new name; required
     */
    public record Query(String id, String to) {}

    /** The progress of a rename. */
    public enum Phase {
        /** The tasks of both names are shutting down. */
        STOPPING,
        /** The node moves the data to the new name. */
        RENAMING,
        /** The data has the new name. */
        COMPLETED,
        /** The rename has failed. */
        FAILED,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * One of the two names of a rename.
     *
     * @param services the services that mount it
     * @param staleCopies the nodes that keep a stale copy of it
     */
    public record Side(List<String> services, List<String> staleCopies) {}
}
