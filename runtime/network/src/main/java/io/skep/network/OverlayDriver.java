package io.skep.network;

import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;

/** The overlay network driver, for swarm networks that span nodes. */
final class OverlayDriver implements NetworkDriver {
    private final Networks networks;

    OverlayDriver(Networks networks) {
        this.networks = networks;
    }

    @Override
    public void join(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace)
            throws IOException {
        networks.cluster().join(network.overlay(), NetworkDriver.endpoint(endpoint, container), namespace);
    }

    @Override
    public void leave(SandboxEndpoint endpoint) throws IOException {
        networks.cluster().leave(endpoint.getNetworkId(), endpoint.getSettings().getEndpointId());
    }

    @Override
    public void recover(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace)
            throws IOException {
        networks.cluster().adopt(network.overlay(), NetworkDriver.endpoint(endpoint, container), namespace);
    }
}
