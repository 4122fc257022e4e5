package io.skep.network.overlay;

import io.skep.common.network.Subnet;
import io.skep.gossip.wire.EndpointRecord;
import io.skep.network.service.ServiceNetwork;
import io.skep.network.service.ServiceNetwork.Location.Local;
import java.net.InetAddress;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The service discovery data that a node gossips for a container on an overlay network while it is available.
 *
 * @param name container name
 * @param names aliases of this container alone
 * @param serviceName empty for a standalone container
 * @param serviceId empty for a standalone container
 * @param serviceNames aliases of the service
 * @param virtualAddress the service's virtual IP on this network, or null for DNS round robin
 * @param ports ingress ports and bound ports; only on the ingress network
 * @param location where this node reaches the container; only on the ingress network
 */
public record EndpointAnnouncement(
        String name,
        Set<String> names,
        String serviceName,
        String serviceId,
        Set<String> serviceNames,
        @Nullable InetAddress virtualAddress,
        List<ServiceNetwork.Port> ports,
        @Nullable Local location) {
    /** Docker Engine's placeholder for a missing address. */
    private static final String NO_ADDRESS = "<nil>";

    public EndpointAnnouncement {
        names = Set.copyOf(names);
        serviceNames = Set.copyOf(serviceNames);
        ports = List.copyOf(ports);
    }

    /** Returns the announcement of a standalone container. */
    public static EndpointAnnouncement ofContainer(String name, Set<String> names) {
        return new EndpointAnnouncement(name, names, "", "", Set.of(), null, List.of(), null);
    }

    /** Returns the endpoint's gossip record. */
    EndpointRecord record(List<InetAddress> addresses) {
        return EndpointRecord.newBuilder()
                .setName(name)
                .setServiceName(serviceName)
                .setServiceId(serviceId)
                .setVirtualIp(virtualAddress == null ? NO_ADDRESS : Subnet.text(virtualAddress))
                .setEndpointIp(Subnet.text(addresses.getFirst()))
                .addAllMoreEndpointIps(
                        addresses.stream().skip(1).map(Subnet::text).toList())
                .addAllIngressPorts(ServiceBindings.records(ports, false))
                .addAllBoundPorts(ServiceBindings.records(ports, true))
                .addAllAliases(serviceNames.stream().sorted().toList())
                .addAllTaskAliases(names.stream().sorted().toList())
                .build();
    }
}
