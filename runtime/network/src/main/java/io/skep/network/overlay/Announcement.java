package io.skep.network.overlay;

import io.skep.gossip.wire.EndpointRecord;
import io.skep.network.kernel.Subnet;
import io.skep.network.service.ServiceNetwork;
import java.net.InetAddress;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What others shall know of a container in an overlay network while it can be used.
 *
 * @param name of the container
 * @param names more that lead to it alone
 * @param serviceName empty for a container that is not a task
 * @param serviceId empty for a container that is not a task
 * @param serviceNames more that lead to the service
 * @param virtualAddress of the service in this network, or null when its names lead to the tasks themselves
 * @param ports that are published on every node; only in the ingress network
 * @param outside the container's address at the bridge to the outside; only in the ingress network
 */
public record Announcement(
        String name,
        Set<String> names,
        String serviceName,
        String serviceId,
        Set<String> serviceNames,
        @Nullable InetAddress virtualAddress,
        List<ServiceNetwork.Port> ports,
        @Nullable InetAddress outside) {
    /** As Docker Engines write it. */
    private static final String NO_ADDRESS = "<nil>";

    public Announcement {
        names = Set.copyOf(names);
        serviceNames = Set.copyOf(serviceNames);
        ports = List.copyOf(ports);
    }

    /** What is known of a container that is not a task. */
    public static Announcement ofContainer(String name, Set<String> names) {
        return new Announcement(name, names, "", "", Set.of(), null, List.of(), null);
    }

    /** Returns what nodes tell each other of it. */
    EndpointRecord record(List<InetAddress> addresses) {
        return EndpointRecord.newBuilder()
                .setName(name)
                .setServiceName(serviceName)
                .setServiceId(serviceId)
                .setVirtualIp(virtualAddress == null ? NO_ADDRESS : Subnet.text(virtualAddress))
                .setEndpointIp(Subnet.text(addresses.getFirst()))
                .addAllMoreEndpointIps(
                        addresses.stream().skip(1).map(Subnet::text).toList())
                .addAllIngressPorts(KnownServices.records(ports))
                .addAllAliases(serviceNames.stream().sorted().toList())
                .addAllTaskAliases(names.stream().sorted().toList())
                .build();
    }
}
