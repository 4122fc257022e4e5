package io.skep.network.service;

import io.skep.network.kernel.FilterComparison;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Subnet;
import java.io.IOException;
import java.net.InetAddress;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What one node is told of services, so that their addresses and published ports lead to tasks. Whoever knows managers
 * and other nodes tells it; it asks nobody.
 *
 * <p>Each call says how something is from now on, and may say the same again. Connections that stand go on unless their
 * task is gone. A task that shall get no new ones is told as not enabled first, and left out when it has ended.
 *
 * <p>Threads: any. What is told of services returns at once and is in the kernel soon after, many changes together.
 */
public interface ServiceNetwork extends AutoCloseable {
    /**
     * A task or container behind a service's address.
     *
     * @param address in the same network
     * @param enabled whether it gets new connections
     */
    record Backend(InetAddress address, boolean enabled) {}

    /**
     * A port that every node has for a service.
     *
     * @param protocol tcp, udp or sctp
     * @param target port of the tasks
     */
    record Port(String protocol, int published, int target) {}

    /**
     * A container of this node.
     *
     * @param networks whose services it may reach by their addresses
     * @param ingress its address in the ingress network, if it is there
     * @param ports which other nodes reach at that address by their published numbers; all others are closed there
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

    /** Returns when all services of its networks can be reached from the container. */
    void attach(String container, Attachment attachment) throws IOException;

    /** Forgets a container, whose namespace may be gone. */
    void detach(String container);

    /** Tells who is behind an address of a network; with nobody enabled, it refuses connections. */
    void service(String network, InetAddress address, Collection<Backend> backends);

    void removeService(String network, InetAddress address);

    /**
     * This node's place in the ingress network.
     *
     * @param address its own one there, with the network's prefix
     * @param tunnelEnd its address for packets between nodes
     * @param tunnelPort UDP port of those packets
     * @param bridge name of the bridge by which containers in overlay networks reach the outside
     * @param balancer a namespace that is in the ingress network with {@code address}: by it, tasks on stock engines
     *     are reached; nothing while there is none
     * @param encrypted whether packets between nodes go through IPsec
     */
    record Ingress(
            Subnet address,
            InetAddress tunnelEnd,
            int tunnelPort,
            String bridge,
            @Nullable NetworkNamespace balancer,
            boolean encrypted) {
        /** In an ingress network without encryption. */
        public Ingress(
                Subnet address,
                InetAddress tunnelEnd,
                int tunnelPort,
                String bridge,
                @Nullable NetworkNamespace balancer) {
            this(address, tunnelEnd, tunnelPort, bridge, balancer, false);
        }
    }

    /** Begins to publish ports on this node, with what it is told of them before or after. */
    void joinIngress(Ingress ingress) throws IOException;

    /** Publishes nothing any more and takes all of it away. */
    void leaveIngress() throws IOException;

    /** Sets the other nodes that run Skep: the advertised address of each, by its tunnel end. */
    void peers(Map<InetAddress, InetAddress> advertised);

    /** Where a task is. */
    sealed interface Place {
        /** On this node, with this address at the bridge to the outside. */
        record Here(InetAddress address) implements Place {}

        /** On another node that runs Skep. */
        record Peer(InetAddress tunnelEnd) implements Place {}

        /** On a stock engine, which is reached through the ingress network only. */
        record Stock() implements Place {}
    }

    /**
     * A task with published ports.
     *
     * @param address in the ingress network
     * @param enabled whether it gets new connections
     */
    record Task(InetAddress address, boolean enabled, Place place) {}

    /** Tells the ports of a service and its tasks on all nodes; without an enabled one, they refuse connections. */
    void publish(String service, String name, List<Port> ports, Collection<Task> tasks);

    /** Frees the ports of a service. */
    void unpublish(String service);

    /** Names what is other in the kernel than it follows from what was told. */
    void compare(FilterComparison comparison) throws IOException;

    /**
     * Tells that tasks do not answer; they have been told as not enabled. Connections to them that nobody has answered
     * yet end, so that who asks again comes to others.
     *
     * @param network whose addresses these are; nothing for the ingress network
     */
    void silent(@Nullable String network, Set<InetAddress> tasks);

    /** Does something when the kernel does all that was told so far. */
    void whenDone(Runnable work);

    /** Ends the work of this process; what is in the kernel stays and works on. */
    @Override
    void close() throws IOException;
}
