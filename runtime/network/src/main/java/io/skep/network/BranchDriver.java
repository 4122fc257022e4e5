package io.skep.network;

import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.Branches;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.overlay.OverlayNetwork;
import java.io.IOException;

/** The macvlan and ipvlan network driver: containers share a parent interface of the host. */
final class BranchDriver implements NetworkDriver {
    private final Networks networks;

    BranchDriver(Networks networks) {
        this.networks = networks;
    }

    @Override
    public void join(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace)
            throws IOException {
        networks.make(network);
        Branches.add(
                networks.host(),
                namespace,
                network.branch(
                        endpoint.getLink(),
                        endpoint.getSettings().getMacAddress(),
                        NetworkDriver.addresses(endpoint.getSettings())));
        joinNames(network, endpoint, container);
    }

    private void joinNames(LocalNetwork network, SandboxEndpoint endpoint, String container) {
        if (network.isNamedInSwarm()) {
            networks.cluster()
                    .joinNames(
                            OverlayNetwork.ofNodes(network.id(), network.name()),
                            NetworkDriver.endpoint(endpoint, container));
        }
    }

    @Override
    public void leave(SandboxEndpoint endpoint) throws IOException {
        // The link ends with the container's namespace.
        if (networks.isNamedInSwarm(endpoint.getNetworkId())) {
            networks.cluster()
                    .leave(endpoint.getNetworkId(), endpoint.getSettings().getEndpointId());
        }
    }

    @Override
    public void recover(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace) {
        // Its link hangs on one of somebody else.
        joinNames(network, endpoint, container);
    }
}
