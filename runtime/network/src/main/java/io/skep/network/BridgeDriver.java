package io.skep.network;

import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;

/** The bridge network driver: each network is a Linux bridge on this host. */
final class BridgeDriver implements NetworkDriver {
    private final Networks networks;

    BridgeDriver(Networks networks) {
        this.networks = networks;
    }

    @Override
    public void join(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace)
            throws IOException {
        networks.make(network);
        networks.bridges().plug(namespace, cable(network, endpoint));
    }

    /** Returns how a container is connected with the bridge of a network. */
    static Bridges.Cable cable(LocalNetwork network, SandboxEndpoint endpoint) {
        return new Bridges.Cable(
                network.link(),
                endpoint.getHostLink(),
                endpoint.getLink(),
                endpoint.getSettings().getMacAddress(),
                NetworkDriver.addresses(endpoint.getSettings()),
                !network.communicates(),
                network.mtu());
    }

    @Override
    public void leave(SandboxEndpoint endpoint) throws IOException {
        if (!endpoint.getHostLink().isEmpty()) {
            networks.bridges().unplug(endpoint.getHostLink());
        }
    }

    @Override
    public void recover(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace) {
        // The bridge is made again with all others, and keeps its cables.
    }
}
