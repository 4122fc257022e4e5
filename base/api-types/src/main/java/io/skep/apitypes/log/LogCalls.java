package io.skep.apitypes.log;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/** The managers' requests for a node's logs. */
public final class LogCalls {
    /**
     * Takes a {@code LogQuery} message, and streams {@code LogFrame} messages. A node without an engine responds with
     * 204.
     */
    public static final ApiRoute<None, None, None> SEARCH = ApiRoute.of("POST", "/skep/local-logs/search")
            .takesBytes("application/x-protobuf")
            .returnsBytes("application/x-protobuf")
            .withStatus(200, 204);

    /** Takes a {@code LogSeries} message, and returns a {@code TaskRuns} message. */
    public static final ApiRoute<None, None, None> RUNS = ApiRoute.of("POST", "/skep/local-logs/runs")
            .takesBytes("application/x-protobuf")
            .returnsBytes("application/x-protobuf");

    private LogCalls() {}
}
