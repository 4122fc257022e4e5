package io.skep.network.overlay;

import io.skep.common.network.Subnet;
import java.util.List;

/**
 * A container's endpoint on an overlay network.
 *
 * @param id 64 hexadecimal digits, unique in the cluster
 * @param container container id
 * @param hostLink name of the bridge-side veth interface
 * @param link interface name in the container
 * @param macAddress MAC address, such as 02:42:0a:00:01:03
 * @param addresses IP addresses with their prefix lengths, IPv4 first
 */
public record OverlayEndpoint(
        String id, String container, String hostLink, String link, String macAddress, List<Subnet> addresses) {
    public OverlayEndpoint {
        addresses = List.copyOf(addresses);
    }
}
