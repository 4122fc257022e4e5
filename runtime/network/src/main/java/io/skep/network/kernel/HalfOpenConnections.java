package io.skep.network.kernel;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resets TCP connections whose peer has vanished. A program that only waits for a response sends nothing, and so would
 * never find out.
 *
 * <p>The socket gets a SYN in its peer's name, and responds with an ACK (RFC 5961). A peer that has the connection
 * ignores that, and any other resets it. Unlike SOCK_DESTROY, this works with the kernels of a Raspberry Pi.
 */
public final class HalfOpenConnections {
    private static final Logger LOG = LoggerFactory.getLogger(HalfOpenConnections.class);

    private static final String TABLE = "inet skep_reset";

    private static final byte TCP = 6;
    private static final byte HOPS = 64;
    private static final short TCP_HEADER_BYTES = 20;
    private static final int CHECKSUM_OFFSET = 16;
    private static final short LENGTH_AND_SYN = (TCP_HEADER_BYTES / 4) << 12 | 2;

    private HalfOpenConnections() {}

    /**
     * Probes a namespace's connections with some peers.
     *
     * @param absent those of the peers at which nobody would respond; connections that DNAT leads elsewhere are exempt
     */
    public static void reset(NetworkNamespace namespace, Set<InetAddress> peers, Set<InetAddress> absent)
            throws IOException {
        List<TcpConnection> connections = TcpConnection.receiving(namespace).stream()
                .filter(each -> peers.contains(each.remote().getAddress()))
                .toList();
        if (connections.isEmpty()) {
            return;
        }
        String rules = rules(connections, absent, true) + rules(connections, absent, false);
        Nftables.run(namespace, Nftables.deletion(TABLE) + "table " + TABLE + " {\n" + rules + "}\n");
        try {
            probe(namespace, connections);
        } finally {
            Nftables.run(namespace, Nftables.deletion(TABLE));
        }
    }

    private static String rules(List<TcpConnection> all, Set<InetAddress> absent, boolean ipv4) {
        List<TcpConnection> probed =
                all.stream().filter(each -> isIpv4(each) == ipv4).toList();
        List<TcpConnection> dead = probed.stream()
                .filter(each -> absent.contains(each.remote().getAddress()))
                .toList();
        // The elements expire, in case the daemon dies before it has deleted the table.
        return probed.isEmpty()
                ? ""
                : """
            set probed_%1$s { type %2$s . inet_service . inet_service; timeout 10s; %3$s }
            set absent_%1$s { type %2$s . inet_service . inet_service; timeout 10s; %4$s }
            chain probe_%1$s {
              type filter hook output priority raw;
              tcp flags == syn %1$s saddr . tcp sport . tcp dport @probed_%1$s notrack
            }
            chain respond_%1$s {
              type filter hook output priority filter;
              %1$s daddr . tcp dport . tcp sport @absent_%1$s reject with tcp reset
            }
            """.formatted(
                        ipv4 ? "ip" : "ip6", ipv4 ? "ipv4_addr" : "ipv6_addr", elements(probed), elements(dead));
    }

    private static String elements(List<TcpConnection> connections) {
        return connections.isEmpty()
                ? ""
                : connections.stream()
                        .map(each -> Subnet.text(each.remote().getAddress()) + " . "
                                + each.remote().getPort() + " . " + each.local().getPort())
                        .collect(Collectors.joining(", ", "elements = { ", " };"));
    }

    /** Makes each connection's socket, which may be on another host, send an ACK to its peer. */
    public static void probe(NetworkNamespace namespace, List<TcpConnection> connections) throws IOException {
        namespace.run(() -> {
            for (TcpConnection connection : connections) {
                int socket = LinuxSockets.socket(
                        isIpv4(connection) ? LinuxSockets.AF_INET : LinuxSockets.AF_INET6,
                        LinuxSockets.SOCK_RAW,
                        LinuxSockets.IPPROTO_RAW);
                try {
                    LinuxSockets.sendTo(socket, connection.local().getAddress(), syn(connection));
                } catch (LinuxException e) {
                    LOG.debug("failed to probe the connection of {}: {}", connection.local(), e.getMessage());
                } finally {
                    LinuxFiles.close(socket);
                }
            }
            return true;
        });
    }

    private static boolean isIpv4(TcpConnection connection) {
        return connection.remote().getAddress() instanceof Inet4Address;
    }

    private static byte[] syn(TcpConnection connection) {
        byte[] source = connection.remote().getAddress().getAddress();
        byte[] destination = connection.local().getAddress().getAddress();
        ByteBuffer packet = ByteBuffer.allocate((isIpv4(connection) ? 20 : 40) + TCP_HEADER_BYTES);
        if (isIpv4(connection)) {
            // The kernel fills in the length, the ID and this header's checksum.
            packet.putInt(0x45 << 24).putInt(0).put(HOPS).put(TCP).putShort((short) 0);
        } else {
            packet.putInt(6 << 28).putShort(TCP_HEADER_BYTES).put(TCP).put(HOPS);
        }
        int addresses = packet.position();
        int checksum = packet.put(source).put(destination).position() + CHECKSUM_OFFSET;
        packet.putShort((short) connection.remote().getPort())
                .putShort((short) connection.local().getPort())
                .putLong(0)
                .putShort(LENGTH_AND_SYN);
        // The checksum also covers the addresses, the protocol and the length.
        packet.putShort(checksum, (short) (TCP + TCP_HEADER_BYTES));
        return packet.putShort(checksum, IcmpPinger.checksum(packet.position(addresses)))
                .array();
    }
}
