package io.skep.apitypes.balance;

import io.skep.apitypes.json.JsonName;
import java.util.List;

/**
 * The effects of losing a node.
 *
 * @param floatingAddress the cluster's floating address; empty for none
 * @param nodes one preview per node
 */
public record LossForecast(String floatingAddress, List<Node> nodes) {
    /**
     * The node to preview.
     *
     * @param node its name or ID; by default, each node that is not down
     */
    public record Query(String node) {}

    /**
     * The effects of losing one node.
     *
     * @param node the node's name
     * @param nodeId the node's ID
     * @param keepsQuorum whether enough managers would be left to replace its tasks
     * @param keepsAddress whether a manager would be left to hold the floating address
     * @param services the services with tasks or standby replicas on it, the worst outcome first
     */
    public record Node(String node, String nodeId, boolean keepsQuorum, boolean keepsAddress, List<Service> services) {}

    /**
     * The effect on one service.
     *
     * @param service the service's name
     * @param outcome whether it would keep running
     * @param reason explains the outcome
     * @param fix how to get a better outcome; may be empty
     */
    public record Service(String service, Outcome outcome, String reason, String fix) {}

    /** The effect of a node's loss on a service. */
    public enum Outcome {
        /** It keeps running on other nodes. */
        @JsonName("stays-up")
        STAYS_UP,
        /** It starts on another node. */
        RETURNS,
        /** It starts on another node, and its data stays behind. */
        @JsonName("returns-without-data")
        RETURNS_WITHOUT_DATA,
        /** It does not recover by itself. */
        WAITS,
        /** A value of a newer release. */
        UNKNOWN
    }
}
