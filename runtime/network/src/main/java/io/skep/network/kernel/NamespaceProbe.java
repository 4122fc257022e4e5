package io.skep.network.kernel;

import io.skep.linux.LinuxException;
import io.skep.linux.LinuxFiles;
import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Netlink sockets that stay open in a container's network namespace, so that checking it takes a few system calls and
 * no thread. They keep the namespace alive until they are closed. The container's processes notice nothing.
 *
 * <p>Thread-safe.
 */
public final class NamespaceProbe implements AutoCloseable {
    /** Notifications only mark a change, and so does their loss. */
    private static final int QUEUE_BYTES = 4096;

    private static final int DISCARDED_MAX = 100;

    // From linux/sock_diag.h, linux/inet_diag.h and net/tcp_states.h.
    static final int BY_FAMILY = 20;
    static final int TCP = 6;
    private static final int UDP = 17;
    private static final int LISTENING = 1 << 10;
    private static final int UNCONNECTED = 1 << 7;
    private static final int SOCKET_ID_BYTES = 48;
    private static final int PORT_OFFSET = 4;
    private static final int ADDRESS_OFFSET = 8;
    static final int WAITING_OFFSET = 56;
    private static final int BACKLOG_OFFSET = 60;
    static final int ATTRIBUTES_OFFSET = 72;
    private static final int IPV6_ONLY = 11;

    /**
     * A listening TCP socket, or a UDP socket that is not connected.
     *
     * @param address null if it accepts IPv4 clients on all addresses
     * @param waiting the TCP connections that the process has not accepted yet
     * @param backlog the kernel drops new connections while more than this many are waiting
     */
    public record BoundSocket(boolean udp, @Nullable InetAddress address, int port, int waiting, int backlog) {}

    private final Netlink diagnostics;
    private final Netlink netfilter;
    private final int notifications;
    private long generation = -1;
    private boolean closed;

    private NamespaceProbe(Netlink diagnostics, Netlink netfilter, int notifications) {
        this.diagnostics = diagnostics;
        this.netfilter = netfilter;
        this.notifications = notifications;
    }

    public static NamespaceProbe open(NetworkNamespace namespace) throws IOException {
        return namespace.run(() -> {
            int notifications = LinuxSockets.socket(LinuxSockets.AF_NETLINK, LinuxSockets.SOCK_RAW, Netlink.ROUTE);
            Netlink diagnostics = null;
            try {
                LinuxSockets.subscribe(
                        notifications,
                        NetlinkMonitor.LINKS | NetlinkMonitor.ADDRESSES | NetlinkMonitor.ROUTES,
                        QUEUE_BYTES);
                diagnostics = Netlink.openForSocketDiagnostics();
                return new NamespaceProbe(diagnostics, Netlink.openForNetfilter(), notifications);
            } catch (IOException e) {
                LinuxFiles.close(notifications);
                if (diagnostics != null) {
                    diagnostics.close();
                }
                throw e;
            }
        });
    }

    /** Returns whether an interface, address or route has changed since the last call, or since it was opened. */
    public synchronized boolean haveLinksChanged() throws IOException {
        requireOpen();
        int discarded = 0;
        while (discarded < DISCARDED_MAX && discardNotification()) {
            discarded++;
        }
        return discarded > 0;
    }

    private boolean discardNotification() throws LinuxException {
        try {
            return LinuxSockets.receiveNow(notifications, Netlink.HEADER_BYTES).isPresent();
        } catch (LinuxException e) {
            if (e.errno() == LinuxException.ENOBUFS) {
                return true;
            }
            throw e;
        }
    }

    /** Returns whether nftables have changed since the last call; true at the first call. */
    public synchronized boolean haveRulesChanged() throws IOException {
        requireOpen();
        long before = generation;
        generation = NftablesCounts.generation(netfilter);
        return generation != before;
    }

    /** Lists the sockets with sock_diag, because reading /proc/net/tcp would walk all connections of the host. */
    public synchronized List<BoundSocket> sockets(boolean withUdp) throws IOException {
        requireOpen();
        List<BoundSocket> sockets = new ArrayList<>();
        for (int family : new int[] {LinuxSockets.AF_INET, LinuxSockets.AF_INET6}) {
            diagnostics.exchange(request(family, TCP, LISTENING), BY_FAMILY, each -> sockets.add(parse(each, false)));
            if (withUdp) {
                diagnostics.exchange(
                        request(family, UDP, UNCONNECTED), BY_FAMILY, each -> sockets.add(parse(each, true)));
            }
        }
        return sockets;
    }

    /** Lists the connections to some ports, up to a limit. The kernel walks all connections of the host for it. */
    public synchronized List<ServerConnection> connections(Set<Integer> ports, int limit) throws IOException {
        requireOpen();
        List<ServerConnection> connections = new ArrayList<>();
        for (int family : new int[] {LinuxSockets.AF_INET, LinuxSockets.AF_INET6}) {
            diagnostics.exchange(
                    request(family, TCP, ServerConnection.STATES, 1 << (ServerConnection.TCP_INFO - 1)),
                    BY_FAMILY,
                    each -> {
                        if (connections.size() < limit
                                && ports.contains(localAddress(each).getPort())) {
                            ServerConnection.parse(each).ifPresent(connections::add);
                        }
                    });
        }
        return connections;
    }

    /** Returns an inet_diag_req_v2. */
    static NetlinkMessage request(int family, int protocol, int states) {
        return request(family, protocol, states, 0);
    }

    static NetlinkMessage request(int family, int protocol, int states, int extensions) {
        return new NetlinkMessage(BY_FAMILY, Netlink.REQUEST | Netlink.DUMP)
                .bytes(family, protocol, extensions, 0)
                .number(states)
                .bytes(new int[SOCKET_ID_BYTES]);
    }

    /** Parses an inet_diag_msg. */
    private static BoundSocket parse(ByteBuffer message, boolean udp) {
        int start = message.position();
        InetSocketAddress local = localAddress(message);
        InetAddress address = local.getAddress();
        boolean all = address.isAnyLocalAddress()
                && Netlink.attributes(message.position(start + ATTRIBUTES_OFFSET)).stream()
                        .noneMatch(each -> each.type() == IPV6_ONLY && Arrays.equals(each.bytes(), new byte[] {1}));
        return new BoundSocket(
                udp,
                all ? null : address,
                local.getPort(),
                udp ? 0 : message.getInt(start + WAITING_OFFSET),
                udp ? 0 : message.getInt(start + BACKLOG_OFFSET));
    }

    static InetSocketAddress localAddress(ByteBuffer message) {
        return address(message, ADDRESS_OFFSET, PORT_OFFSET);
    }

    /** Reads an address of an inet_diag_msg. */
    static InetSocketAddress address(ByteBuffer message, int addressOffset, int portOffset) {
        int start = message.position();
        byte[] bytes = new byte[message.get(start) == LinuxSockets.AF_INET ? 4 : 16];
        message.get(start + addressOffset, bytes);
        return new InetSocketAddress(
                Netlink.address(bytes),
                (message.get(start + portOffset) & 0xff) << 8 | (message.get(start + portOffset + 1) & 0xff));
    }

    private void requireOpen() throws IOException {
        if (closed) {
            throw new IOException("the container has stopped");
        }
    }

    @Override
    public synchronized void close() throws IOException {
        if (!closed) {
            closed = true;
            try (diagnostics;
                    netfilter) {
                LinuxFiles.close(notifications);
            }
        }
    }
}
