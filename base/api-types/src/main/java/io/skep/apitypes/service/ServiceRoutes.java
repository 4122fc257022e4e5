package io.skep.apitypes.service;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.json.JsonName;

/**
 * Stop, start and run. All but the last <a href="../guides/deploy.md#stop-and-restart">change a service's state</a>,
 * and return without waiting for its tasks. They respond with 409 during a safe update. In {@code GET /services}, a
 * stopped service has {@code "Stopped": true}, 0 {@code DesiredTasks} and an unchanged spec.
 */
public final class ServiceRoutes {
    /** Stops a service. */
    public static final ApiRoute<StateQuery, None, ChangedService> STOP = stateChange("stop");

    /** Starts a stopped service. */
    public static final ApiRoute<StateQuery, None, ChangedService> START = stateChange("start");

    /** Replaces a service's tasks. */
    public static final ApiRoute<StateQuery, None, ChangedService> RESTART = stateChange("restart");

    /**
     * Stops a service, removes its tasks, and frees its ports and routes. It then has {@code "Down": true} too.
     * Starting it fails while another service has one of them.
     */
    public static final ApiRoute<StateQuery, None, ChangedService> DOWN = stateChange("down");

    /** Stops a service; one that is down takes its ports and routes again. */
    public static final ApiRoute<StateQuery, None, ChangedService> CREATE = stateChange("create");

    /**
     * Starts, stops, takes down or removes several services, or none if one is refused. The leader finishes a stop
     * without the client.
     */
    public static final ApiRoute<None, ServiceChange, ServiceChange.Order> CHANGE = ApiRoute.of(
                    "POST", "/skep/service-changes")
            .takes(ServiceChange.class)
            .returns(ServiceChange.Order.class);

    /**
     * Creates a one-off task that lasts as long as the connection. See <a
     * href="../guides/daily-use.md#run-a-command-in-a-new-container">skep run</a>. It needs the same access as
     * {@code POST /containers/{id}/exec}, and takes over the connection as attach does.
     *
     * <p>The response has a line for each change. Attach to the container, send {@code s} to start it, and send a
     * newline every 10 seconds. {@code GET /tasks} lists such tasks only with the filter {@code runtime=one-off}.
     */
    public static final ApiRoute<None, OneOffRequest, OneOffReport> RUN = ApiRoute.of("POST", "/skep/services/{id}/run")
            .takes(OneOffRequest.class)
            .returnsLines(OneOffReport.class, "application/x-ndjson")
            .withStatus(101, 200);

    /**
     * The options of a change of state.
     *
     * @param timeoutSeconds up to 999999 seconds; replaces the stop grace period of the present tasks
     */
    public record StateQuery(@JsonName("t") String timeoutSeconds) {}

    /**
     * A service whose state was changed.
     *
     * @param id the service's ID
     */
    public record ChangedService(String id) {}

    private ServiceRoutes() {}

    private static ApiRoute<StateQuery, None, ChangedService> stateChange(String action) {
        return ApiRoute.of("POST", "/skep/services/{id}/" + action)
                .withQuery(StateQuery.class)
                .returns(ChangedService.class);
    }
}
