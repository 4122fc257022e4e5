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
        networks.provision(network);
        networks.bridges().addVeth(namespace, vethPair(network, endpoint));
    }

    /** Returns how a container is connected with the bridge of a network. */
    static Bridges.VethPair vethPair(LocalNetwork network, SandboxEndpoint endpoint) {
        return new Bridges.VethPair(
                network.link(),
                endpoint.getHostLink(),
                endpoint.getLink(),
                endpoint.getSettings().getMacAddress(),
                NetworkDriver.addresses(endpoint.getSettings()),
                !network.isIccEnabled(),
                network.mtu());
    }

    @Override
    public void leave(SandboxEndpoint endpoint) throws IOException {
        if (!endpoint.getHostLink().isEmpty()) {
            networks.bridges().deleteVeth(endpoint.getHostLink());
        }
    }

    @Override
    public void recover(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace) {
        // The bridge is made again with all others, and keeps its cables.
    }
}
