package io.skep.network;

import io.skep.common.network.Subnet;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.overlay.OverlayEndpoint;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** Attaches containers to networks of one driver type. */
interface NetworkDriver {
    /** Attaches a container to a network, and rolls back on failure. */
    void join(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace)
            throws IOException;

    /** Detaches a container from a network, if it is attached. */
    void leave(SandboxEndpoint endpoint) throws IOException;

    /** Restores the endpoint of a running container after an engine restart. */
    void recover(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace)
            throws IOException;

    /** Returns an endpoint in the form that is gossiped to other nodes. */
    static OverlayEndpoint endpoint(SandboxEndpoint endpoint, String container) {
        return new OverlayEndpoint(
                endpoint.getSettings().getEndpointId(),
                container,
                endpoint.getHostLink(),
                endpoint.getLink(),
                endpoint.getSettings().getMacAddress(),
                addresses(endpoint.getSettings()));
    }

    /** Returns the addresses of an endpoint, with their prefix lengths. */
    static List<Subnet> addresses(EndpointSettings settings) {
        List<Subnet> addresses = new ArrayList<>();
        if (!settings.getIpAddress().isEmpty()) {
            addresses.add(new Subnet(Subnet.address(settings.getIpAddress()), settings.getIpPrefixLen()));
        }
        if (!settings.getGlobalIpv6Address().isEmpty()) {
            addresses.add(
                    new Subnet(Subnet.address(settings.getGlobalIpv6Address()), settings.getGlobalIpv6PrefixLen()));
        }
        return addresses;
    }
}
