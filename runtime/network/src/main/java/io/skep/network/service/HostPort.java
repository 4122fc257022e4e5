package io.skep.network.service;

import io.skep.common.network.Subnet;
import io.skep.network.service.ServiceNetwork.Port;
import java.net.Inet6Address;
import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/**
 * The host's side of a port of the routing mesh.
 *
 * @param address null for all addresses of both families
 */
record HostPort(String protocol, @Nullable InetAddress address, int number) {
    static HostPort of(Port port) {
        return new HostPort(port.protocol(), port.address(), port.published());
    }

    /** Formats the port like {@code 8080/tcp} or {@code [::1]:53/udp}. */
    @Override
    public String toString() {
        String prefix = switch (address) {
            case null -> "";
            case Inet6Address six -> "[" + Subnet.text(six) + "]:";
            default -> Subnet.text(address) + ":";
        };
        return prefix + number + "/" + protocol;
    }
}
