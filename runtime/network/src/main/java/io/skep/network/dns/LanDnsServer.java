package io.skep.network.dns;

import io.skep.common.NodeCondition;
import io.skep.common.network.Subnet;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.kernel.PortUserLookup;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardProtocolFamily;
import java.nio.channels.DatagramChannel;
import java.nio.channels.ServerSocketChannel;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Type;

/**
 * The DNS server for hosts on the cluster's LAN. It resolves nodes and services under one domain and forwards all other
 * queries to the {@link LanUpstreams}.
 *
 * <p>It listens only on the node's own addresses, so it does not conflict with resolvers on loopback or on a VM bridge.
 * If the port is in use, it names the process that has it and retries.
 *
 * <p>Three rules prevent forwarding loops. It never forwards to a server that is known to lead back to the cluster. It
 * refuses a query that comes back from an upstream server while that query is in flight. And identical concurrent
 * queries are forwarded only once.
 *
 * <p>Thread-safe.
 */
public final class LanDnsServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LanDnsServer.class);
    private static final int PORT = 53;
    /** The TTL of all records; no longer than it takes to detect a failed node. */
    private static final int TTL_SECONDS = 5;

    private static final long SAME_QUESTION_SECONDS = 15;

    private final String domain;
    private final List<Subnet> clients;
    private final UpstreamProbe probe;
    private final LanUpstreams upstreams;
    private final ExecutorService executor;
    private final int port;
    private final DnsForwarder forwarder = new DnsForwarder();
    private final Map<InetAddress, DnsListener> listeners = new ConcurrentHashMap<>();
    private final Map<String, CompletableFuture<byte[]>> inFlight = new ConcurrentHashMap<>();
    private final Map<InetAddress, String> bindErrors = new HashMap<>();
    private final AtomicBoolean warned = new AtomicBoolean();
    private volatile LanDnsZone directory = LanDnsZone.EMPTY;
    private boolean closed;

    /**
     * Creates a server that does not listen yet.
     *
     * @param domain the served domain, in lower case
     * @param clients allowed client subnets, in addition to private networks
     * @param executor virtual threads
     */
    public LanDnsServer(String domain, List<Subnet> clients, UpstreamSources sources, ExecutorService executor) {
        this(domain, clients, sources, executor, PORT);
    }

    /** @param port the port to listen on, and that of the upstream servers */
    LanDnsServer(String domain, List<Subnet> clients, UpstreamSources sources, ExecutorService executor, int port) {
        this.domain = domain;
        this.clients = List.copyOf(clients);
        this.probe = new UpstreamProbe(domain);
        this.upstreams = new LanUpstreams(
                sources, this::isCluster, server -> probe.test(new InetSocketAddress(server, port)), executor);
        this.executor = executor;
        this.port = port;
    }

    /** Replaces the served records. */
    public void setZone(LanDnsZone next) {
        directory = next;
    }

    /** Probes the upstream servers, and returns the condition if none answers. Blocks; call it every 5 seconds. */
    public Optional<NodeCondition> checkUpstreams() {
        return upstreams.check();
    }

    /**
     * Listens on exactly these host addresses.
     *
     * @return why that failed on one of them for the second time; the first time, the host may just have lost it
     */
    public synchronized Optional<String> listen(List<InetAddress> addresses) {
        Optional<String> lasting = Optional.empty();
        if (closed) {
            return lasting;
        }
        for (InetAddress gone : List.copyOf(listeners.keySet())) {
            if (!addresses.contains(gone)) {
                close(Objects.requireNonNull(listeners.remove(gone)));
            }
        }
        bindErrors.keySet().retainAll(addresses);
        for (InetAddress address : addresses) {
            if (listeners.containsKey(address)) {
                continue;
            }
            try {
                listeners.put(address, open(address));
                bindErrors.remove(address);
                LOG.info("lan dns: serving domain {} on {}", domain, Subnet.text(address));
            } catch (IOException e) {
                String obstacle = String.valueOf(e.getMessage());
                if (!obstacle.equals(bindErrors.put(address, obstacle))) {
                    LOG.warn("lan dns: failed to listen on {}, will retry: {}", Subnet.text(address), obstacle);
                } else if (lasting.isEmpty()) {
                    lasting = Optional.of("the LAN DNS cannot listen on " + Subnet.text(address) + ": " + obstacle);
                }
            }
        }
        return lasting;
    }

    private DnsListener open(InetAddress address) throws IOException {
        StandardProtocolFamily family =
                address.getAddress().length == 4 ? StandardProtocolFamily.INET : StandardProtocolFamily.INET6;
        InetSocketAddress place = new InetSocketAddress(address, port);
        DatagramChannel datagrams = DatagramChannel.open(family);
        boolean done = false;
        try {
            bind("udp", place, () -> datagrams.bind(place));
            ServerSocketChannel connections = ServerSocketChannel.open(family);
            try {
                bind("tcp", place, () -> connections.bind(place, DnsListener.CONNECTIONS_MAX));
                DnsListener listener = new DnsListener(datagrams, connections, new LanHandler(), executor);
                done = true;
                return listener;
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

    private interface Binding {
        Object bind() throws IOException;
    }

    private static void bind(String protocol, InetSocketAddress place, Binding binding) throws IOException {
        try {
            var _ = binding.bind();
        } catch (BindException e) {
            throw new IOException(
                    "port " + place.getPort() + "/" + protocol + " is in use by "
                            + PortUserLookup.find(protocol, place).orElse("another process"),
                    e);
        }
    }

    private final class LanHandler implements DnsListener.Handler {
        @Override
        public boolean accepts(InetAddress client) {
            boolean known =
                    LanClients.subnets(clients, listeners.keySet()).stream().anyMatch(each -> each.contains(client));
            if (!known && warned.compareAndSet(false, true)) {
                LOG.warn(
                        "lan dns: ignoring queries from {}, which is not on a private network; allow it with lan-clients",
                        Subnet.text(client));
            }
            return known;
        }

        @Override
        public byte @Nullable [] resolveLocally(DnsQuestion question, boolean datagram) {
            Optional<byte[]> marker = probe.response(question);
            if (marker.isPresent()) {
                return marker.get();
            }
            if (question.type() == Type.PTR) {
                return question.reverseLookupAddress()
                        .flatMap(directory::name)
                        .map(name -> question.pointerResponse(name + "." + domain, TTL_SECONDS, datagram))
                        .orElse(null);
            }
            Optional<String> name = nameInDomain(question.name());
            if (name.isEmpty()) {
                return resolveOutsideDomain(question, datagram);
            }
            Optional<List<InetAddress>> found = directory.addresses(
                    name.get(), isBelowDomain(question.name()), question.type() == Type.AAAA ? 16 : 4);
            if (found.isEmpty()) {
                return null;
            }
            boolean forAddress = question.type() == Type.A || question.type() == Type.AAAA;
            return forAddress && !found.get().isEmpty()
                    ? question.addressResponse(found.get(), TTL_SECONDS, datagram)
                    : question.negativeResponse(Rcode.NOERROR, domain, TTL_SECONDS);
        }

        /** Overrides only a name's addresses, including those in its HTTPS record; MX and TXT records stay public. */
        private byte @Nullable [] resolveOutsideDomain(DnsQuestion question, boolean datagram) {
            int type = question.type();
            if (type != Type.A && type != Type.AAAA && type != Type.HTTPS) {
                return null;
            }
            return directory
                    .outsideAddresses(question.name(), type == Type.AAAA ? 16 : 4)
                    .map(found ->
                            question.addressResponse(type == Type.HTTPS ? List.of() : found, TTL_SECONDS, datagram))
                    .orElse(null);
        }

        @Override
        public byte[] forward(DnsQuestion question, InetAddress client, boolean datagram) {
            List<InetAddress> all = upstreams.servers();
            if (all.contains(client) && isInFlight(question)) {
                // A forwarding loop: the upstream server has sent the query back.
                return question.emptyResponse(Rcode.REFUSED);
            }
            List<DnsForwarder.Server> others = all.stream()
                    .map(each ->
                            new DnsForwarder.Server(new InetSocketAddress(each, port), NetworkNamespace.ofProcess()))
                    .toList();
            byte[] answer = forwardDeduplicated(question, others, datagram);
            boolean negative = (answer[3] & 0xf) == Rcode.NXDOMAIN || others.isEmpty();
            // Use the short TTL: clients would cache the NXDOMAIN of public servers for hours.
            return negative && isBelowDomain(question.name())
                    ? question.negativeResponse(Rcode.NXDOMAIN, domain, TTL_SECONDS)
                    : answer;
        }
    }

    private boolean isCluster(InetAddress server) {
        return listeners.containsKey(server) || directory.isServer(server);
    }

    private static String subject(DnsQuestion question) {
        return question.name() + " " + question.type() + " ";
    }

    private boolean isInFlight(DnsQuestion question) {
        return inFlight.keySet().stream().anyMatch(each -> each.startsWith(subject(question)));
    }

    /** Forwards a query, or waits for the response to an identical one in flight. */
    private byte[] forwardDeduplicated(DnsQuestion question, List<DnsForwarder.Server> others, boolean datagram) {
        String key = subject(question) + question.key() + datagram;
        CompletableFuture<byte[]> mine = new CompletableFuture<>();
        CompletableFuture<byte[]> before = inFlight.putIfAbsent(key, mine);
        try {
            if (before != null) {
                return question.withOriginalId(
                        before.get(SAME_QUESTION_SECONDS, TimeUnit.SECONDS).clone());
            }
            byte[] answer = forwarder.forward(
                    others,
                    question,
                    datagram,
                    (server, answered) -> upstreams.recordQuery(server.address().getAddress(), answered));
            mine.complete(answer);
            return answer;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return question.emptyResponse(Rcode.SERVFAIL);
        } catch (ExecutionException | TimeoutException e) {
            return question.emptyResponse(Rcode.SERVFAIL);
        } finally {
            if (before == null) {
                inFlight.remove(key, mine);
                mine.cancel(false);
            }
        }
    }

    private boolean isBelowDomain(String name) {
        return name.endsWith("." + domain);
    }

    /** Strips the domain from a name; empty for a name outside it. A single-label name counts as inside. */
    private Optional<String> nameInDomain(String name) {
        if (isBelowDomain(name)) {
            return Optional.of(name.substring(0, name.length() - domain.length() - 1));
        }
        return name.isEmpty() || name.indexOf('.') >= 0 || name.equals(domain) ? Optional.empty() : Optional.of(name);
    }

    private static void close(DnsListener listener) {
        try {
            listener.close();
        } catch (IOException e) {
            LOG.debug("lan dns: failed to close listener: {}", e.getMessage());
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        listeners.values().forEach(LanDnsServer::close);
        listeners.clear();
    }
}
