package io.skep.network.kernel;

import io.skep.linux.LinuxSockets;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/** A TCP connection as one of its sockets sees it, before any NAT. */
public record TcpConnection(InetSocketAddress local, InetSocketAddress remote) {
    /** ESTABLISHED, FIN_WAIT1 and FIN_WAIT2, from net/tcp_states.h. */
    private static final int RECEIVING = 1 << 1 | 1 << 4 | 1 << 5;

    private static final int REMOTE_PORT_OFFSET = 6;
    private static final int REMOTE_ADDRESS_OFFSET = 24;

    /** Lists the connections of a namespace on which a program may be waiting for its peer. */
    static List<TcpConnection> receiving(NetworkNamespace namespace) throws IOException {
        List<TcpConnection> connections = new ArrayList<>();
        try (Netlink diagnostics = namespace.run(Netlink::openForSocketDiagnostics)) {
            for (int family : new int[] {LinuxSockets.AF_INET, LinuxSockets.AF_INET6}) {
                diagnostics.exchange(
                        NamespaceProbe.request(family, NamespaceProbe.TCP, RECEIVING),
                        NamespaceProbe.BY_FAMILY,
                        each -> connections.add(parse(each)));
            }
        }
        return connections;
    }

    private static TcpConnection parse(ByteBuffer message) {
        return new TcpConnection(
                NamespaceProbe.localAddress(message),
                NamespaceProbe.address(message, REMOTE_ADDRESS_OFFSET, REMOTE_PORT_OFFSET));
    }
}
