package io.skep.api.auth;

import io.skep.api.http.JsonIn;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.json.JsonMismatchException;
import io.skep.apitypes.service.ServiceChange;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.manager.ClusterAccess;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The action and the object of an entry in the audit log. */
record AuditedChange(String route, String object, boolean dryRun) {
    private static final int SERVICES_MAX = 1000;

    /** Returns the entries for a request. Call it before the request runs, which may remove the objects. */
    static List<AuditedChange> of(@Nullable ClusterAccess cluster, Router.RouteMatch match, String uri, byte[] body) {
        ServiceChange change = match.route().equals(ServiceRoutes.CHANGE.name()) ? serviceChange(body) : null;
        if (change == null || change.services().size() > SERVICES_MAX) {
            return List.of(new AuditedChange(
                    match.route(),
                    AuditLog.describeTarget(cluster, match, body) + AuditLog.describeFile(match.route(), uri),
                    false));
        }
        // A search of the log finds what happened to a service, whether it changed alone or with others.
        String route = routeForOne(change.action());
        return change.services().stream()
                .map(service ->
                        new AuditedChange(route, AuditLog.describeObject(cluster, route, service), change.dryRun()))
                .toList();
    }

    /** A dry run changes nothing. If it is denied, its client never sends the change, so it stands for that attempt. */
    boolean isRecorded(int status) {
        return !dryRun || status == 403;
    }

    private static @Nullable ServiceChange serviceChange(byte[] body) {
        try {
            return AuditLog.read(ServiceRoutes.CHANGE, JsonIn.parse(body));
        } catch (ApiException | JsonMismatchException _) {
            return null;
        }
    }

    private static String routeForOne(ServiceChange.Action action) {
        return switch (action) {
            case START -> ServiceRoutes.START.name();
            case STOP -> ServiceRoutes.STOP.name();
            case DOWN -> ServiceRoutes.DOWN.name();
            case REMOVE -> "DELETE /services/{id}";
            case UNKNOWN -> ServiceRoutes.CHANGE.name();
        };
    }
}
