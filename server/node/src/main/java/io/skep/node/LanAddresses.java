package io.skep.node;

import io.skep.network.kernel.Netlink;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;

/** Finds the addresses at which LAN clients can reach this node. */
final class LanAddresses {
    private static final Path IPV6 = Path.of("/proc/net/if_inet6");
    private static final int FLAGS = 4;
    /** Temporary, duplicate, deprecated or tentative. */
    private static final int NOT_FOR_OTHERS = 0x01 | 0x08 | 0x20 | 0x40;

    private LanAddresses() {}

    /**
     * Returns the lasting addresses of the LAN interface, the advertised one first.
     *
     * @param lanInterface {@code lan-interface}; empty for the interface that has the advertised address
     * @return nothing if there is no such interface, as behind NAT
     */
    static List<InetAddress> find(String lanInterface, InetAddress advertised) {
        try {
            NetworkInterface link = lanInterface.isEmpty()
                    ? NetworkInterface.getByInetAddress(advertised)
                    : NetworkInterface.getByName(lanInterface);
            if (link == null) {
                return List.of();
            }
            List<String> passing = unstableAddresses();
            List<InetAddress> found = new ArrayList<>();
            if (link.inetAddresses().anyMatch(advertised::equals)) {
                found.add(InetAddress.getByAddress(advertised.getAddress()));
            }
            link.inetAddresses()
                    .filter(each -> !each.isLinkLocalAddress() && !each.equals(advertised))
                    .filter(each -> !passing.contains(HexFormat.of().formatHex(each.getAddress())))
                    .sorted(Comparator.comparing(each -> HexFormat.of().formatHex(each.getAddress())))
                    .forEach(found::add);
            found.removeAll(floatingAddresses(link));
            return found;
        } catch (IOException e) {
            return List.of();
        }
    }

    private static List<InetAddress> floatingAddresses(NetworkInterface link) throws IOException {
        if (link.getInterfaceAddresses().stream().noneMatch(each -> each.getNetworkPrefixLength() == 32)) {
            return List.of();
        }
        try (Netlink netlink = Netlink.open()) {
            return netlink.floatingAddresses();
        }
    }

    /** Returns the IPv6 addresses that are temporary, duplicate, deprecated or tentative. */
    private static List<String> unstableAddresses() throws IOException {
        List<String> passing = new ArrayList<>();
        for (String line : Files.exists(IPV6) ? Files.readAllLines(IPV6) : List.<String>of()) {
            String[] words = line.strip().split("\\s+", -1);
            if (words.length > FLAGS && (Integer.parseInt(words[FLAGS], 16) & NOT_FOR_OTHERS) != 0) {
                passing.add(words[0].toLowerCase(Locale.ROOT));
            }
        }
        return passing;
    }
}
