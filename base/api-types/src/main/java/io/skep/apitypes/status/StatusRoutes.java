package io.skep.apitypes.status;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import java.util.List;

/** Diagnostics. */
public final class StatusRoutes {
    /**
     * Returns <a href="../operations/monitoring.md#status">what needs attention</a>, for {@code skep status}. It
     * responds at once without a quorum, from the last known state. A node that is not a manager reports only on
     * itself, and only to administrators.
     */
    public static final ApiRoute<None, None, StatusReport> STATUS =
            ApiRoute.of("GET", "/skep/status").returns(StatusReport.class);

    /**
     * Explains the state of a service, task or node, for {@code skep why}. {@code name} is a name, an ID, an ID prefix,
     * a slot such as {@code web.2} for its newest task, or an HTTPS name with an optional path.
     */
    public static final ApiRoute<Explanation.Query, None, Explanation> WHY = ApiRoute.of("GET", "/skep/why/{name...}")
            .withQuery(Explanation.Query.class)
            .returns(Explanation.class);

    /**
     * Returns the <a href="metrics.md#node-conditions">conditions</a> of this node and, on a manager, of all nodes. All
     * nodes serve it, for {@code skep doctor}. It works without a quorum.
     */
    public static final ApiRoute<None, None, ConditionList> CONDITIONS =
            ApiRoute.of("GET", "/skep/conditions").returns(ConditionList.class);

    /**
     * Compares this host's network state with the desired state, or probes the paths to other nodes. Nodes that run
     * containers serve it, for {@code skep net check}. The status is 200 even if there are findings.
     */
    public static final ApiRoute<NetworkCheckReport.Query, None, NetworkCheckReport> NETWORK_CHECK = ApiRoute.of(
                    "GET", "/skep/network/check")
            .withQuery(NetworkCheckReport.Query.class)
            .returns(NetworkCheckReport.class);

    /**
     * Replaces the oldest of the three gossip keys and of the three IPsec keys, for {@code skep net rotate-keys}. Open
     * connections continue.
     */
    public static final ApiRoute<None, None, None> ROTATE_NETWORK_KEYS =
            ApiRoute.of("POST", "/skep/network/rotate-keys");

    /**
     * Lists the <a href="../operations/monitoring.md#acknowledge-a-finding">acknowledgements</a> in the caller's scope.
     */
    public static final ApiRoute<None, None, List<AcknowledgementSummary>> ACKNOWLEDGEMENTS =
            ApiRoute.of("GET", "/skep/acknowledgements").returnsList(AcknowledgementSummary.class);

    /**
     * Acknowledges findings, and returns the new acknowledgements. An operator may do that for the stacks, services and
     * volumes in its scope. The status is 404 if nothing matches.
     */
    public static final ApiRoute<None, AcknowledgementRequest, List<AcknowledgementSummary>> ACKNOWLEDGE = ApiRoute.of(
                    "POST", "/skep/acknowledgements")
            .takes(AcknowledgementRequest.class)
            .returnsList(AcknowledgementSummary.class);

    /** Removes acknowledgements, and returns them. The status is 404 if nothing matches. */
    public static final ApiRoute<None, AcknowledgementRemoval, List<AcknowledgementSummary>> UNACKNOWLEDGE =
            ApiRoute.of("POST", "/skep/acknowledgements/remove")
                    .takes(AcknowledgementRemoval.class)
                    .returnsList(AcknowledgementSummary.class);

    private StatusRoutes() {}
}
