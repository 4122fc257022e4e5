package io.skep.api.auth;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.Router;

/** The endpoints of the dashboard's logins. */
public final class DashboardLoginEndpoints {
    public DashboardLoginEndpoints(ClusterProvider clusterProvider, AuditLog audit) {}

    public void addTo(Router router) {}
}
