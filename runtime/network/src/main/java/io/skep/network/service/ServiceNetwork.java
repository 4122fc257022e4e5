package io.skep.network.service;

import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.NftablesComparison;
import java.io.IOException;
import java.net.InetAddress;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The service load balancer of one node, for virtual IPs and ingress ports. The caller pushes the desired state from
 * the managers and from gossip.
 *
 * <p>Each call is idempotent and replaces the previous state. Established connections continue unless their task is
 * removed. To drain a task, first pass it as disabled, then omit it once it has stopped.
 *
 * <p>Thread-safe. Service updates return immediately, and reach the kernel soon after in batches.
 */
public interface ServiceNetwork extends AutoCloseable {
    /**
     * A task or container behind a virtual IP.
     *
     * @param address its address on the same network
     * @param enabled whether it gets new connections
     */
    record Backend(InetAddress address, boolean enabled) {}

    /**
     * A port of the routing mesh.
     *
     * @param protocol tcp, udp or sctp
     * @param target port of the tasks
     * @param address the only host address that it is bound to; null for an ingress port, which every node publishes on
     *     all addresses
     */
    record Port(
            String protocol,
            int published,
            int target,
            @Nullable InetAddress address) {
        /** An ingress port. */
        public Port(String protocol, int published, int target) {
            this(protocol, published, target, null);
        }

        /** Returns the port at which a task serves the HTTPS proxy: a bound port that no host opens. */
        public static Port forProxy(int target) {
            return new Port("tcp", 0, target, ProxyBackend.RANGE.address());
        }

        boolean isForProxy() {
            return equals(forProxy(target));
        }
    }

    /**
     * A container on this node.
     *
     * @param networks the networks whose virtual IPs it may reach
     * @param ingress its address on the ingress network, if it has one
     * @param ports the published ports that other nodes reach at that address; all others are blocked there
     */
    record Attachment(
            NetworkNamespace namespace,
            Set<String> networks,
            @Nullable InetAddress ingress,
            List<Port> ports) {
        public Attachment {
            networks = Set.copyOf(networks);
            ports = List.copyOf(ports);
        }
    }

    /** Installs a container's virtual IP rules, and returns once it can reach all services of its networks. */
    void attach(String container, Attachment attachment) throws IOException;

    /** Forgets a container, whose namespace may be gone. */
    void detach(String container);

    /** Sets the backends of a virtual IP. Without an enabled one, it refuses connections. */
    void putService(String network, InetAddress address, Collection<Backend> backends);

    void removeService(String network, InetAddress address);

    /**
     * This node's attachment to the ingress network.
     *
     * @param address its address on that network, with the prefix length
     * @param vtep its data path address
     * @param tunnelPort the data path UDP port
     * @param bridge name of the gateway bridge
     * @param balancer the namespace that has {@code address} on the ingress network, used to reach tasks on Docker
     *     Engines; null while there is none
     * @param encrypted whether traffic between nodes goes through IPsec
     * @param proxyAddress the source address of the HTTPS proxy's connections to this node's tasks. It is on the
     *     ingress network, like the only addresses that tasks on Docker Engines can reply to
     */
    record Ingress(
            Subnet address,
            InetAddress vtep,
            int tunnelPort,
            String bridge,
            @Nullable NetworkNamespace balancer,
            boolean encrypted,
            InetAddress proxyAddress) {
        /** An attachment to an unencrypted ingress network with the default gateway address. */
        public Ingress(
                Subnet address,
                InetAddress tunnelEnd,
                int tunnelPort,
                String bridge,
                @Nullable NetworkNamespace balancer) {
            this(
                    address,
                    tunnelEnd,
                    tunnelPort,
                    bridge,
                    balancer,
                    false,
                    address.network().at(1));
        }
    }

    /** Starts the routing mesh on this node. Services may be published before or after. */
    void joinIngress(Ingress ingress) throws IOException;

    /** Stops the routing mesh and removes its kernel state. */
    void leaveIngress() throws IOException;

    /** Sets the advertised addresses of the other Skep nodes, by data path address. */
    void peers(Map<InetAddress, InetAddress> advertised);

    /** The location of a task. */
    sealed interface Location {
        /**
         * On this node.
         *
         * @param address on the gateway bridge
         * @param ipv6 the address to which this node forwards IPv6 clients; null if it relays them
         */
        record Local(InetAddress address, @Nullable InetAddress ipv6) implements Location {
            public Local(InetAddress address) {
                this(address, null);
            }
        }

        /** On another node that runs Skep. */
        record SkepNode(InetAddress vtep) implements Location {}

        /** On a Docker Engine, which is reachable only through the ingress network. */
        record DockerNode(boolean windows) implements Location {}
    }

    /**
     * A task with published ports.
     *
     * @param address in the ingress network
     * @param enabled whether it gets new connections
     */
    record Task(InetAddress address, boolean enabled, Location location) {}

    /**
     * Sets a service's ports and its tasks on all nodes. Without an enabled task, a port refuses connections.
     *
     * @param tasks by their ports, which differ during an update that changes them
     */
    void publish(String service, String name, Map<List<Port>, List<Task>> tasks);

    /** Frees the ports of a service. */
    void unpublish(String service);

    /** Sets the services that this node's HTTPS proxy reaches, by id. */
    void setProxyBackends(Map<String, ProxyBackend> backends);

    /**
     * Sets the bridge addresses of this node's standalone containers that proxies may reach, by their services' ids.
     */
    void setStandaloneAddresses(Map<String, InetAddress> addresses);

    /** Returns the tasks behind the proxy's backends, as last applied to the kernel; empty without the routing mesh. */
    Map<ProxyBackend, ProxyTargets> proxyTargets();

    /** Compares the kernel with the desired state. */
    void compare(NftablesComparison comparison) throws IOException;

    /** Restores a container's virtual IP rules, if some were deleted. */
    default void reconcileRules(NetworkDiff differences, String container) throws IOException {
        // An implementation without kernel state has nothing to restore.
    }

    /**
     * Deletes unreplied connections to unreachable tasks, so that retries reach other ones. The tasks must already be
     * disabled.
     *
     * @param network the network of these addresses; null for the ingress network
     */
    void markUnreachable(@Nullable String network, Set<InetAddress> tasks);

    /**
     * Resets the containers' TCP connections with some addresses of a network, unless their peer still has them.
     *
     * @param absent those of the addresses that no endpoint has
     */
    void resetConnections(String network, Set<InetAddress> peers, Set<InetAddress> absent);

    /** Runs a callback once all previous changes have been applied to the kernel. */
    void whenApplied(Runnable work);

    /** Stops this process's threads and sockets; the kernel state keeps working. */
    @Override
    void close() throws IOException;
}
