package io.skep.network;

import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.SandboxEndpoint;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Subnet;
import io.skep.network.overlay.Endpoint;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** The port to networks of one kind. */
interface NetworkDriver {
    /** Connects a container with a network. When it fails nothing is left. */
    void join(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace)
            throws IOException;

    /** Takes a container out of a network; it is no error when it is not in it. */
    void leave(SandboxEndpoint endpoint) throws IOException;

    /** Takes over the place of a container that runs, after a start of the engine. */
    void recover(LocalNetwork network, SandboxEndpoint endpoint, String container, NetworkNamespace namespace)
            throws IOException;

    /** Returns a container's place as other nodes are told of it. */
    static Endpoint endpoint(SandboxEndpoint endpoint, String container) {
        return new Endpoint(
                endpoint.getSettings().getEndpointId(),
                container,
                endpoint.getHostLink(),
                endpoint.getLink(),
                endpoint.getSettings().getMacAddress(),
                addresses(endpoint.getSettings()));
    }

    /** Returns the addresses of a place, with the prefixes of their subnets. */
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
