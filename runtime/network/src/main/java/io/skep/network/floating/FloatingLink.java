package io.skep.network.floating;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.Netlink;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;

/** A floating address, and the interface on which this host can hold it. */
public record FloatingLink(InetAddress address, int index, String name, String macAddress, boolean wireless) {
    private static final int MAC_TEXT_LENGTH = 17;
    private static final int PROBES = 5;
    private static final Duration PROBE_INTERVAL = Duration.ofMillis(300);

    /**
     * Finds the LAN interface, and checks that it can have the address.
     *
     * @param lanInterface {@code lan-interface}; empty for the interface that has the advertised address
     * @throws IOException with the reason why this host cannot hold the address
     */
    public static FloatingLink find(InetAddress address, String lanInterface, InetAddress advertised)
            throws IOException {
        try (Netlink netlink = Netlink.open()) {
            Netlink.Link link = lanInterface.isEmpty()
                    ? netlink.linkWith(advertised)
                            .orElseThrow(() -> new IOException(
                                    "no interface has the advertised address, and lan-interface is not set"))
                    : netlink.require(lanInterface);
            if (!link.up()) {
                throw new IOException("interface " + link.name() + " is down");
            }
            if (link.macAddress().length() != MAC_TEXT_LENGTH) {
                throw new IOException("interface " + link.name()
                        + " does not support ARP; set lan-interface to an Ethernet interface");
            }
            if (netlink.ownAddresses().contains(address)) {
                throw new IOException("the address is in use by the manager's own host");
            }
            requireInSubnet(address, link.name(), netlink.addresses(link.index()));
            return new FloatingLink(
                    address,
                    link.index(),
                    link.name(),
                    link.macAddress(),
                    Files.exists(Path.of("/sys/class/net", link.name(), "phy80211")));
        }
    }

    private static void requireInSubnet(InetAddress address, String name, List<Subnet> own) throws IOException {
        List<Subnet> subnets = own.stream()
                .filter(each -> each.isIpv4() && each.length() < 32)
                .map(Subnet::network)
                .distinct()
                .toList();
        Subnet subnet = subnets.stream()
                .filter(each -> each.contains(address))
                .findFirst()
                .orElseThrow(() -> new IOException("the address is outside the LAN: interface " + name + " has "
                        + (subnets.isEmpty()
                                ? "no IPv4 subnet"
                                : subnets.stream().map(Subnet::toString).collect(Collectors.joining(", ")))));
        if (address.equals(subnet.address()) || address.equals(subnet.last())) {
            throw new IOException("the address is the network or broadcast address of " + subnet);
        }
    }

    /** Probes the LAN for 1.5 s, and fails if another host has the address. */
    public void requireUnused() throws IOException, InterruptedException {
        String user = "";
        try (ArpSocket socket = new ArpSocket(this)) {
            for (int i = 0; i < PROBES; i++) {
                socket.send(
                        new ElectionMessage(ElectionMessage.MessageType.PROBE, ElectionMessage.RANK_MAX, macAddress));
                Thread.sleep(PROBE_INTERVAL);
                for (ElectionMessage message : socket.receive()) {
                    user = switch (message.type()) {
                        case ANNOUNCE, IN_USE -> message.macAddress();
                        // The address was unset a moment ago.
                        case RELEASE -> "";
                        case PROBE -> user;
                    };
                }
            }
        }
        if (!user.isEmpty()) {
            throw new IOException("the address is in use by the device with MAC address " + user);
        }
    }
}
