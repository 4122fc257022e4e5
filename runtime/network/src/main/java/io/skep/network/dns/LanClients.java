package io.skep.network.dns;

import io.skep.common.network.Subnet;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** Defines which clients are on the LAN, for LAN DNS and the HTTPS proxy. */
public final class LanClients {
    private static final int IPV6_NEIGHBOURS = 64;

    /** Subnets that are not routed on the internet. */
    private static final List<Subnet> PRIVATE = List.of(
            Subnet.parse("10.0.0.0/8"),
            Subnet.parse("172.16.0.0/12"),
            Subnet.parse("192.168.0.0/16"),
            Subnet.parse("100.64.0.0/10"),
            Subnet.parse("169.254.0.0/16"),
            Subnet.parse("127.0.0.0/8"),
            Subnet.parse("::1/128"),
            Subnet.parse("fc00::/7"),
            Subnet.parse("fe80::/10"));

    private LanClients() {}

    /**
     * Returns the private subnets, the configured ones, and the IPv6 prefixes of the LAN.
     *
     * @param own this node's addresses on the LAN
     */
    public static List<Subnet> subnets(List<Subnet> configured, Collection<InetAddress> own) {
        List<Subnet> all = new ArrayList<>(PRIVATE);
        all.addAll(configured);
        own.stream()
                .filter(Inet6Address.class::isInstance)
                .forEach(address -> all.add(new Subnet(address, IPV6_NEIGHBOURS).network()));
        return all;
    }
}
