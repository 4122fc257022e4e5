package io.skep.network;

import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.SubInterfaces;
import io.skep.network.overlay.OverlayNetwork;
import java.io.IOException;

/** The macvlan and ipvlan network driver: containers share a parent interface of the host. */
final class SubInterfaceDriver implements NetworkDriver {
    private final Networks networks;

    SubInterfaceDriver(Networks networks) {
        this.networks = networks;
    }

    @Override
    public void join(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace)
            throws IOException {
        networks.hostNetwork().provision(network);
        SubInterfaces.add(
                networks.host(),
                namespace,
                network.subInterface(
                        endpoint.getLink(),
                        endpoint.getSettings().getMacAddress(),
                        NetworkDriver.addresses(endpoint.getSettings())));
        joinDnsOnly(network, endpoint, container);
    }

    private void joinDnsOnly(LocalNetwork network, SandboxEndpoint endpoint, String container) {
        if (network.hasSwarmDns()) {
            networks.cluster()
                    .joinDnsOnly(
                            OverlayNetwork.nodeLocal(network.id(), network.name()),
                            NetworkDriver.endpoint(endpoint, container));
        }
    }

    @Override
    public void leave(SandboxEndpoint endpoint) throws IOException {
        // The kernel deletes the interface with the container's namespace.
        if (networks.store().hasSwarmDns(endpoint.getNetworkId())) {
            networks.cluster()
                    .leave(endpoint.getNetworkId(), endpoint.getSettings().getEndpointId());
        }
    }

    @Override
    public void recover(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace) {
        // The interface has survived, and the engine does not own its parent.
        joinDnsOnly(network, endpoint, container);
    }
}
