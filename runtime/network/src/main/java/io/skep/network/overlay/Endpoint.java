package io.skep.network.overlay;

import io.skep.network.kernel.Subnet;
import java.util.List;

/**
 * A container's place in an overlay network.
 *
 * @param id 64 hexadecimal digits, which no other endpoint of the cluster has
 * @param container its id
 * @param hostLink name of the end of its cable at the network
 * @param link name of the end in the container
 * @param hardware such as 02:42:0a:00:01:03
 * @param addresses in the network, with its prefixes: an IPv4 one first
 */
public record Endpoint(
        String id, String container, String hostLink, String link, String hardware, List<Subnet> addresses) {
    public Endpoint {
        addresses = List.copyOf(addresses);
    }
}
