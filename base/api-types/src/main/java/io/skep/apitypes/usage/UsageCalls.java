package io.skep.apitypes.usage;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** The managers' requests for a node's usage. */
public final class UsageCalls {
    /** Returns a {@code NodeUsage} message. */
    public static final ApiRoute<None, None, None> CURRENT =
            ApiRoute.of("GET", "/skep/local-usage").returnsBytes("application/x-protobuf");

    /** Returns a {@code UsageBlock} message. */
    public static final ApiRoute<NodeUsageQuery, None, None> HISTORY = ApiRoute.of("GET", "/skep/local-usage/history")
            .withQuery(NodeUsageQuery.class)
            .returnsBytes("application/x-protobuf");

    /** Returns a manager's {@code AvailabilityLog} message. */
    public static final ApiRoute<None, None, None> AVAILABILITY =
            ApiRoute.of("GET", "/skep/local-usage/availability").returnsBytes("application/x-protobuf");

    private UsageCalls() {}
}
