package io.skep.apitypes.notification;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.DryRunQuery;
import io.skep.apitypes.None;
import io.skep.apitypes.PutResult;
import java.util.List;

/** Notifications. {@code skep notify} manages the <a href="../operations/monitoring.md#notifications">channels</a>. */
public final class NotificationRoutes {
    /** Lists the notification channels, without their credentials. */
    public static final ApiRoute<None, None, List<ChannelSummary>> LIST =
            ApiRoute.of("GET", "/skep/notifications").returnsList(ChannelSummary.class);

    /** Adds a channel, or replaces all its settings. */
    public static final ApiRoute<DryRunQuery, ChannelRequest, PutResult> PUT = ApiRoute.of(
                    "PUT", "/skep/notifications/{name}")
            .withQuery(DryRunQuery.class)
            .takes(ChannelRequest.class)
            .returns(PutResult.class);

    /** Removes a channel, with its credentials and undelivered messages. */
    public static final ApiRoute<None, None, None> REMOVE =
            ApiRoute.of("DELETE", "/skep/notifications/{name}").returnsNoBody(204);

    /**
     * Sends a test message from this manager. A failure gives 502 with the cause, also if only some recipients were
     * rejected.
     */
    public static final ApiRoute<None, None, None> TEST =
            ApiRoute.of("POST", "/skep/notifications/{name}/test").returnsNoBody(204);

    private NotificationRoutes() {}
}
