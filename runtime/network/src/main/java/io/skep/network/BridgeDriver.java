package io.skep.network;

import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.Bridges;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;

/** The bridge network driver: each network is a Linux bridge on this host. */
final class BridgeDriver implements NetworkDriver {
    private final HostNetworkReconciler hostNetwork;
    private final Bridges bridges;

    BridgeDriver(HostNetworkReconciler hostNetwork, Bridges bridges) {
        this.hostNetwork = hostNetwork;
        this.bridges = bridges;
    }

    @Override
    public void join(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace)
            throws IOException {
        hostNetwork.provision(network);
        bridges.addVeth(namespace, vethPair(network, endpoint));
    }

    /** Returns the veth pair between a container and a network's bridge. */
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
            bridges.deleteVeth(endpoint.getHostLink());
        }
    }

    @Override
    public void recover(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace) {
        // The bridge is restored with all others, and keeps its veth pairs.
    }
}
