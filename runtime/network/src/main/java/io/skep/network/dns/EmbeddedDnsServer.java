package io.skep.network.dns;

import io.skep.common.network.Subnet;
import io.skep.linux.LinuxSockets;
import io.skep.network.kernel.Conntrack;
import io.skep.network.kernel.NetworkDiff;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.Nftables;
import io.skep.network.kernel.NftablesCounts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.nio.channels.DatagramChannel;
import java.nio.channels.ServerSocketChannel;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Type;

/**
 * The embedded DNS server of a container, at 127.0.0.11. It resolves the containers on shared networks and forwards all
 * other queries to the host's DNS servers.
 *
 * <p>It listens on ephemeral ports in the container's network namespace, and DNAT rules redirect port 53 to them. The
 * container can therefore run its own DNS server on the wildcard address.
 *
 * <p>While the daemon restarts, queries are dropped instead of refused, so that resolvers retry instead of failing.
 */
public final class EmbeddedDnsServer implements AutoCloseable {
    public static final InetAddress ADDRESS = Subnet.address("127.0.0.11");
    private static final int RULES = 3;
    private static final int PORT = 53;
    private static final Duration CATCH_UP_POLL = Duration.ofMillis(100);
    private static final int UPSTREAMS_MAX = 3;
    private static final int TTL_SECONDS = 600;
    private static final int PROXY_TTL_SECONDS = 5;

    /** Resolves local names. Called concurrently. */
    public interface Resolver {
        /** Returns the addresses of a name, or nothing when it is not known. */
        Optional<List<InetAddress>> addresses(String name);

        /** Returns the address of the HTTPS proxy, if it serves a name. */
        default Optional<InetAddress> proxyAddress(String name) {
            return Optional.empty();
        }

        /** Whether an address comes first in a response; the others are shuffled. */
        default boolean isPreferred(InetAddress address) {
            return false;
        }

        /** Whether names may still be missing after a restart of the daemon. True only for a limited time. */
        default boolean isCatchingUp() {
            return false;
        }

        /** Called when no upstream server has answered a query. */
        default void forwardingFailed() {}

        /** Returns the name of an address. */
        Optional<String> name(InetAddress address);
    }

    /**
     * An upstream DNS server.
     *
     * @param namespace the namespace that queries are sent from
     */
    public record Upstream(InetAddress address, NetworkNamespace namespace) {}

    private final NetworkNamespace container;
    private final DnsListener listener;
    private final String rules;

    /**
     * Starts a server.
     *
     * @param upstreams called for each query that is forwarded
     * @param singleLabelsEndHere whether unknown single-label names are not forwarded
     * @param executor virtual threads
     */
    public EmbeddedDnsServer(
            NetworkNamespace container,
            Resolver names,
            Supplier<List<Upstream>> upstreams,
            boolean singleLabelsEndHere,
            ExecutorService executor)
            throws IOException {
        this.container = container;
        DatagramChannel datagrams = container.run(() -> {
            DatagramChannel channel = DatagramChannel.open(StandardProtocolFamily.INET);
            channel.bind(new InetSocketAddress(ADDRESS, 0));
            return channel;
        });
        boolean done = false;
        try {
            ServerSocketChannel connections = container.run(() -> {
                ServerSocketChannel channel = ServerSocketChannel.open(StandardProtocolFamily.INET);
                channel.bind(new InetSocketAddress(ADDRESS, 0), DnsListener.CONNECTIONS_MAX);
                return channel;
            });
            try {
                rules = redirection(port(datagrams.getLocalAddress()), port(connections.getLocalAddress()));
                Nftables.run(container, rules);
                listener = new DnsListener(
                        datagrams, connections, new ContainerHandler(names, upstreams, singleLabelsEndHere), executor);
                done = true;
            } finally {
                if (!done) {
                    connections.close();
                }
            }
        } finally {
            if (!done) {
                datagrams.close();
            }
        }
    }

    private static int port(SocketAddress address) {
        return ((InetSocketAddress) address).getPort();
    }

    private static String redirection(int datagrams, int connections) {
        return Nftables.deletion("ip skep_dns") + """
                table ip skep_dns {
                 chain output {
                  type nat hook output priority -100; policy accept;
                  ip daddr 127.0.0.11 udp dport 53 dnat to 127.0.0.11:%d
                  ip daddr 127.0.0.11 tcp dport 53 dnat to 127.0.0.11:%d
                 }
                 chain restart {
                  type filter hook output priority 0; policy accept;
                  ip saddr 127.0.0.11 icmp type destination-unreachable drop
                 }
                }
                """.formatted(datagrams, connections);
    }

    /** Restores the redirection of port 53, if it was deleted. */
    public void reconcileRules(NetworkDiff differences, String where) throws IOException {
        differences.reconcile(
                "DNS rules of " + where,
                () -> {
                    if (NftablesCounts.rules(container, LinuxSockets.AF_INET, "skep_dns") < RULES) {
                        differences.add(
                                NetworkDiff.Kind.RULESET,
                                where,
                                "the embedded DNS server's rules are missing",
                                NetworkDiff.RESTART_ENGINE);
                    }
                },
                () -> {
                    Nftables.run(container, rules);
                    redirectExistingFlows();
                });
    }

    /**
     * Applies the rules to the clients that sent queries before them. One that keeps its socket, as nginx does, would
     * otherwise reach the port of the previous server for as long as it retries.
     */
    public void redirectExistingFlows() throws IOException {
        Conntrack.delete(
                container,
                flow -> flow.protocol().equals("udp")
                        && flow.port() == PORT
                        && flow.destination().equals(ADDRESS));
    }

    private static final class ContainerHandler implements DnsListener.Handler {
        private final Resolver names;
        private final Supplier<List<Upstream>> upstreams;
        private final boolean singleLabelsEndHere;
        private final SecureRandom random = new SecureRandom();
        private final DnsForwarder forwarder = new DnsForwarder();

        ContainerHandler(Resolver names, Supplier<List<Upstream>> upstreams, boolean singleLabelsEndHere) {
            this.names = names;
            this.upstreams = upstreams;
            this.singleLabelsEndHere = singleLabelsEndHere;
        }

        @Override
        public boolean accepts(InetAddress client) {
            return true;
        }

        @Override
        public byte @Nullable [] resolveLocally(DnsQuestion question, boolean datagram) {
            return switch (question.type()) {
                case Type.A, Type.AAAA, Type.MX -> {
                    Optional<List<InetAddress>> found = names.addresses(question.name());
                    if (found.isPresent()) {
                        List<InetAddress> shuffled = new ArrayList<>(found.get());
                        Collections.shuffle(shuffled, random);
                        List<InetAddress> preferred =
                                shuffled.stream().filter(names::isPreferred).toList();
                        shuffled.removeAll(preferred);
                        shuffled.addAll(0, preferred);
                        yield question.addressResponse(
                                question.type() == Type.MX ? List.of() : shuffled, TTL_SECONDS, datagram);
                    }
                    Optional<InetAddress> proxy = names.proxyAddress(question.name());
                    if (proxy.isPresent() && question.type() != Type.MX) {
                        yield question.addressResponse(List.of(proxy.get()), PROXY_TTL_SECONDS, datagram);
                    }
                    yield singleLabelsEndHere && question.name().indexOf('.') < 0 && !names.isCatchingUp()
                            ? question.emptyResponse(Rcode.NOERROR)
                            : null;
                }
                case Type.PTR ->
                    question.reverseLookupAddress()
                            .flatMap(names::name)
                            .map(name -> question.pointerResponse(name, TTL_SECONDS, datagram))
                            .orElse(null);
                default -> null;
            };
        }

        @Override
        public byte[] forward(DnsQuestion question, InetAddress client, boolean datagram) {
            boolean ofAddress = question.type() == Type.A || question.type() == Type.AAAA;
            if (!ofAddress || !names.isCatchingUp()) {
                return askUpstreams(question, datagram);
            }
            // A single label is most likely a service, which a host on the LAN must not stand in for.
            byte[] upstream = question.name().indexOf('.') < 0 ? null : askUpstreams(question, datagram);
            if (upstream != null && DnsQuestion.isSuccess(upstream)) {
                return upstream;
            }
            try {
                while (names.isCatchingUp() && names.addresses(question.name()).isEmpty()) {
                    Thread.sleep(CATCH_UP_POLL);
                }
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                return question.emptyResponse(Rcode.SERVFAIL);
            }
            byte[] local = resolveLocally(question, datagram);
            return local != null ? local : upstream != null ? upstream : askUpstreams(question, datagram);
        }

        private byte[] askUpstreams(DnsQuestion question, boolean datagram) {
            List<DnsForwarder.Server> servers = upstreams.get().stream()
                    .limit(UPSTREAMS_MAX)
                    .map(each -> DnsForwarder.Server.of(each.address(), each.namespace()))
                    .toList();
            byte[] response = forwarder.forward(servers, question, datagram);
            // A single label is most likely a service that is not running.
            if (DnsForwarder.isError(response) && question.name().indexOf('.') >= 0) {
                names.forwardingFailed();
            }
            return response;
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
