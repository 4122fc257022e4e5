package io.skep.apitypes.usage;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** Resource usage. */
public final class UsageRoutes {
    /**
     * Asks all nodes for their current resource usage, for {@code skep top}. A node gets 2 s to respond, and cannot be
     * asked without a quorum.
     */
    public static final ApiRoute<UsageReport.Query, None, UsageReport> CURRENT =
            ApiRoute.of("GET", "/skep/usage").withQuery(UsageReport.Query.class).returns(UsageReport.class);

    /**
     * Adds up the <a href="../operations/monitoring.md#usage-history">usage history</a> of the nodes that respond
     * within 10 s. A caller sees the services of its stacks, including removed ones.
     */
    public static final ApiRoute<UsageHistoryReport.Query, None, UsageHistoryReport> HISTORY = ApiRoute.of(
                    "GET", "/skep/usage/history")
            .withQuery(UsageHistoryReport.Query.class)
            .returns(UsageHistoryReport.class);

    /**
     * Returns whether each app answers now, and its <a href="../operations/monitoring.md#availability">availability</a>
     * in the last 30 days, for {@code skep status history}. It works without a quorum.
     */
    public static final ApiRoute<AvailabilityReport.Query, None, AvailabilityReport> AVAILABILITY = ApiRoute.of(
                    "GET", "/skep/availability")
            .withQuery(AvailabilityReport.Query.class)
            .returns(AvailabilityReport.class);

    private UsageRoutes() {}
}
