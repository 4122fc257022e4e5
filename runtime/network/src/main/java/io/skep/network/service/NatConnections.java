package io.skep.network.service;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxSockets;
import io.skep.network.kernel.Conntrack;
import io.skep.network.kernel.HalfOpenConnections;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkInventory;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.TcpConnection;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Deletes the conntrack entries of load-balanced connections. Once the entry for a removed task is gone, the client's
 * next packet reaches another task.
 */
final class NatConnections {
    /** What has happened to a backend. */
    enum Reason {
        /** All its connections are deleted. */
        GONE,
        /** Those without a reply are deleted. */
        UNREACHABLE,
        /** The same, but it still responds, so handshakes that are under way may complete first. */
        DRAINING
    }

    /**
     * Selects connections that DNAT has sent to a backend.
     *
     * @param destination the original destination; null for any other than the backend
     */
    record Filter(@Nullable InetAddress destination, InetAddress backend, Reason reason) {
        Filter(@Nullable InetAddress destination, InetAddress backend) {
            this(destination, backend, Reason.GONE);
        }

        boolean matches(Conntrack.Flow flow) {
            return flow.replySource().equals(backend)
                    && (reason == Reason.GONE || !flow.hasReply())
                    && (destination == null
                            ? !flow.destination().equals(backend)
                            : flow.destination().equals(destination));
        }
    }

    private NatConnections() {}

    /** Deletes the connections that match any filter. The filters must have the same address family. */
    static void delete(NetworkNamespace namespace, List<Filter> filters) throws IOException {
        if (!filters.isEmpty()) {
            try (Netlink socket = namespace.run(Netlink::openForNetfilter)) {
                delete(socket, filters);
            }
        }
    }

    /** Deletes the unreplied IPv4 connections that DNAT has sent to some backends, which may still respond. */
    static void deleteUnreplied(NetworkNamespace namespace, Predicate<InetAddress> backends) throws IOException {
        try (Netlink socket = namespace.run(Netlink::openForNetfilter)) {
            Conntrack.delete(
                    socket,
                    LinuxSockets.AF_INET,
                    flow -> flow.hasDestinationNat() && !flow.hasReply() && backends.test(flow.replySource()),
                    flow -> flow.protocol().equals("tcp"));
        }
    }

    /** Also resets the clients' side of the TCP connections to this host, because a waiting client sends no packet. */
    static void reset(NetworkNamespace host, List<Filter> filters) throws IOException {
        List<TcpConnection> clients = new ArrayList<>();
        if (!filters.isEmpty()) {
            try (Netlink socket = host.run(Netlink::openForNetfilter)) {
                delete(socket, filters, flow -> {
                    if (flow.established()) {
                        clients.add(new TcpConnection(
                                new InetSocketAddress(flow.source(), flow.sourcePort()),
                                new InetSocketAddress(flow.destination(), flow.port())));
                    }
                });
            }
        }
        if (!clients.isEmpty()) {
            Set<InetAddress> own = NetworkInventory.of(host).addresses().values().stream()
                    .flatMap(List::stream)
                    .map(Subnet::address)
                    .collect(Collectors.toSet());
            // The others have entered the mesh at another node, which resets them.
            clients.removeIf(each -> !each.remote().getAddress().isLoopbackAddress()
                    && !own.contains(each.remote().getAddress()));
            HalfOpenConnections.probe(host, clients);
        }
    }

    static void delete(Netlink socket, List<Filter> filters) throws IOException {
        delete(socket, filters, _ -> {});
    }

    private static void delete(Netlink socket, List<Filter> filters, Consumer<Conntrack.Flow> onMatch)
            throws IOException {
        if (!filters.isEmpty()) {
            int family = Netlink.family(filters.getFirst().backend().getAddress());
            Predicate<Conntrack.Flow> selected = flow -> {
                boolean matches = filters.stream().anyMatch(filter -> filter.matches(flow));
                if (matches) {
                    onMatch.accept(flow);
                }
                return matches;
            };
            Conntrack.delete(socket, family, selected, flow -> expectsReply(filters, flow));
        }
    }

    private static boolean expectsReply(List<Filter> filters, Conntrack.Flow flow) {
        return flow.protocol().equals("tcp")
                && filters.stream().allMatch(filter -> filter.reason() == Reason.DRAINING || !filter.matches(flow));
    }
}
