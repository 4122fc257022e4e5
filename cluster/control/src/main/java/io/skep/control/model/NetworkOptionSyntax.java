package io.skep.control.model;

import io.skep.common.network.Subnet;
import io.skep.wire.HostOptions;
import java.net.InetAddress;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses the entries of the network labels among {@link HostOptionLabel}. Its exceptions name the expected syntax. */
final class NetworkOptionSyntax {
    private static final Pattern PORT =
            Pattern.compile("(?:([0-9.]+)|\\[([0-9a-fA-F:.]+)]):([0-9]{1,5}):([0-9]{1,5})(?:/(?i:(tcp)|(udp)))?");
    private static final Pattern SERVICE = Pattern.compile("service:([A-Za-z0-9][\\w-]*)");
    private static final int PORT_MAX = 65535;

    private NetworkOptionSyntax() {}

    static HostOptions.BoundPort port(String entry) {
        Matcher parts = PORT.matcher(entry);
        if (!parts.matches()) {
            throw new IllegalArgumentException(
                    "expected ADDRESS:PUBLISHED:TARGET[/tcp|/udp], such as 127.0.0.1:8080:80, separated by commas");
        }
        return HostOptions.BoundPort.newBuilder()
                .setAddress(Subnet.text(address(parts.group(1) != null ? parts.group(1) : parts.group(2))))
                .setPublishedPort(portNumber(parts.group(3)))
                .setTargetPort(portNumber(parts.group(4)))
                .setUdp(parts.group(6) != null)
                .build();
    }

    static HostOptions networkMode(String value) {
        if (value.equalsIgnoreCase("none")) {
            return HostOptions.newBuilder().setNoNetwork(true).build();
        }
        Matcher parts = SERVICE.matcher(value);
        if (!parts.matches()) {
            throw new IllegalArgumentException("expected service:NAME or none");
        }
        return HostOptions.newBuilder().setNetworkService(parts.group(1)).build();
    }

    static HostOptions.FixedAddress fixedAddress(String entry) {
        int equals = entry.lastIndexOf('=');
        if (equals < 1) {
            throw new IllegalArgumentException("expected NETWORK=ADDRESS, separated by commas");
        }
        InetAddress address = address(entry.substring(equals + 1).strip());
        if (address.isAnyLocalAddress()) {
            throw new IllegalArgumentException(Subnet.text(address) + " is a wildcard address");
        }
        return HostOptions.FixedAddress.newBuilder()
                .setNetwork(entry.substring(0, equals).strip())
                .setAddress(Subnet.text(address))
                .build();
    }

    private static InetAddress address(String text) {
        InetAddress address;
        try {
            address = Subnet.address(text);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(text + " is not an IP address", e);
        }
        if (address.isMulticastAddress() || address.isLinkLocalAddress()) {
            throw new IllegalArgumentException(text + " is a multicast or link-local address");
        }
        return address;
    }

    private static int portNumber(String digits) {
        int port = Integer.parseInt(digits);
        if (port < 1 || port > PORT_MAX) {
            throw new IllegalArgumentException("expected ports from 1 to " + PORT_MAX);
        }
        return port;
    }
}
