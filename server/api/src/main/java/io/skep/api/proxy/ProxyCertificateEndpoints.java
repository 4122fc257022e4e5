package io.skep.api.proxy;

import io.skep.api.backend.ClusterProvider;
import io.skep.api.http.Router;
import io.skep.node.SwarmNode;

/** The endpoints of the proxy's certificates. */
public final class ProxyCertificateEndpoints {
    /** Creates the endpoints. {@code clusterProvider} acts as the caller; {@code node} is unfiltered. */
    public ProxyCertificateEndpoints(ClusterProvider clusterProvider, SwarmNode node) {}

    public void addTo(Router router) {}
}
