package io.skep.network.service;

import io.skep.network.kernel.Conntrack;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Deletes the conntrack entries of load-balanced connections. Once the entry for a removed task is gone, the client's
 * next packet reaches another task.
 */
final class NatConnections {
    /**
     * Selects connections that DNAT has sent to a backend.
     *
     * @param destination the original destination; null for any other than the backend
     * @param unreplied whether to select only connections without a reply
     */
    record Filter(@Nullable InetAddress destination, InetAddress backend, boolean unreplied) {
        Filter(@Nullable InetAddress destination, InetAddress backend) {
            this(destination, backend, false);
        }

        boolean matches(Conntrack.Flow flow) {
            return flow.replySource().equals(backend)
                    && !(unreplied && flow.hasReply())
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

    static void delete(Netlink socket, List<Filter> filters) throws IOException {
        if (!filters.isEmpty()) {
            int family = Netlink.family(filters.getFirst().backend().getAddress());
            Conntrack.delete(socket, family, flow -> filters.stream().anyMatch(filter -> filter.matches(flow)));
        }
    }
}
