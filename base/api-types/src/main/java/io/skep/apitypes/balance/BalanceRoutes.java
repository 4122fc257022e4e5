package io.skep.apitypes.balance;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import java.util.List;

/** Rebalancing and drains. */
public final class BalanceRoutes {
    /** Returns the moves that a rebalance would make. */
    public static final ApiRoute<None, None, RebalanceForecast> PLAN =
            ApiRoute.of("GET", "/skep/rebalance/plan").returns(RebalanceForecast.class);

    /** Starts a rebalance. */
    public static final ApiRoute<None, None, RebalanceDetails> START =
            ApiRoute.of("POST", "/skep/rebalance").returns(RebalanceDetails.class);

    /** Returns the current or last rebalance. */
    public static final ApiRoute<None, None, RebalanceDetails> STATUS =
            ApiRoute.of("GET", "/skep/rebalance").returns(RebalanceDetails.class);

    /** Cancels the rebalance. */
    public static final ApiRoute<None, None, RebalanceDetails> CANCEL =
            ApiRoute.of("DELETE", "/skep/rebalance").returns(RebalanceDetails.class);

    /** Returns the policy for automatic rebalancing and for down workers. */
    public static final ApiRoute<None, None, NodePolicyStatus> POLICY =
            ApiRoute.of("GET", "/skep/node-policy").returns(NodePolicyStatus.class);

    /** Changes the policy for automatic rebalancing and for down workers. */
    public static final ApiRoute<None, NodePolicyStatus.Change, NodePolicyStatus> SET_POLICY = ApiRoute.of(
                    "POST", "/skep/node-policy")
            .takes(NodePolicyStatus.Change.class)
            .returns(NodePolicyStatus.class);

    /** Previews the drain of a node, and changes nothing. */
    public static final ApiRoute<None, None, DrainForecast> PREVIEW_DRAIN =
            ApiRoute.of("GET", "/skep/nodes/{id}/drain").returns(DrainForecast.class);

    /** Previews the loss of a node. */
    public static final ApiRoute<LossForecast.Query, None, LossForecast> PREVIEW_LOSS = ApiRoute.of(
                    "GET", "/skep/loss-preview")
            .withQuery(LossForecast.Query.class)
            .returns(LossForecast.class);

    /** Returns for each app whether it would survive the loss of a node. */
    public static final ApiRoute<None, None, List<AppVerdict>> VERDICTS =
            ApiRoute.of("GET", "/skep/verdicts").returnsList(AppVerdict.class);

    private BalanceRoutes() {}
}
