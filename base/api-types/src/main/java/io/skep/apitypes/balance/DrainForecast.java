package io.skep.apitypes.balance;

import io.skep.apitypes.json.JsonName;
import java.util.List;

/**
 * The effects of draining a node. The targets are a forecast: the scheduler decides during the drain.
 *
 * @param node the node's name
 * @param tasks its tasks
 * @param volumes its volumes and host paths, also those of services that are not running
 * @param warnings the risks of the moves, such as another CPU architecture
 */
public record DrainForecast(String node, List<Task> tasks, List<Volume> volumes, List<String> warnings) {
    /**
     * The outcome for a task.
     *
     * @param id the task's ID
     * @param name the task's name
     * @param serviceId its service's ID
     * @param service its service's name
     * @param action how it is replaced
     * @param to the node of its replacement; empty for none
     * @param reason explains the action
     */
    public record Task(
            String id, String name, String serviceId, String service, Action action, String to, String reason) {}

    /** How a drain replaces a task. */
    public enum Action {
        /** Its replacement runs before it stops. */
        @JsonName("start-first")
        START_FIRST,
        /** It stops before its replacement starts. */
        @JsonName("stop-first")
        STOP_FIRST,
        /** It runs until its pinned volumes have been copied, and then starts on their new node. */
        @JsonName("with-volumes")
        WITH_VOLUMES,
        /** No replacement is created. */
        STOP,
        /** No node can run its replacement. */
        PENDING,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * The outcome for a volume or host path.
     *
     * @param name the volume's name, or the host path
     * @param kind where the data is
     * @param moves whether the data follows its tasks
     * @param to its new node; empty if it stays or is on no node
     * @param reason explains the outcome
     * @param services the services that mount it
     */
    public record Volume(String name, Kind kind, boolean moves, String to, String reason, List<String> services) {}

    /** Where a task's data is. */
    public enum Kind {
        /** In a pinned volume. */
        PINNED,
        /** In a shared volume. */
        SHARED,
        /** In a volume of the node that is not pinned. */
        LOCAL,
        /** In a writable host path. */
        BIND,
        /** With a volume plugin or on a file server. */
        REMOTE,
        /** A value of a newer release. */
        UNKNOWN
    }
}
