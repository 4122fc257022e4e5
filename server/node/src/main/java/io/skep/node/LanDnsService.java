package io.skep.node;

import io.skep.common.Subnet;
import io.skep.linux.HostMachine;
import io.skep.network.NetworkFiles;
import io.skep.network.dns.LanDnsServer;
import io.skep.network.dns.LanDnsZone;
import io.skep.wire.ClusterNames;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves node and service names to the LAN over DNS while this node is part of a swarm.
 *
 * <p>The records come from the managers. Docker managers send none; the node then resolves only its own name.
 */
public final class LanDnsService implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LanDnsService.class);

    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
    private final List<InetAddress> nameServers;
    private final LanDnsServer server;
    private final String domain;
    private final String lanInterface;
    private boolean warned;
    private ClusterNames told = ClusterNames.getDefaultInstance();
    private @Nullable InetAddress advertised;
    private @Nullable InetAddress floating;
    private List<InetAddress> own = List.of();

    /**
     * Creates a service that does not listen yet.
     *
     * @param lanInterface the interface to listen on; empty for the one that has the advertised address
     * @param nameServers the servers for all other names, asked before those of this host
     */
    public LanDnsService(String domain, List<Subnet> clients, String lanInterface, List<String> nameServers) {
        this.domain = domain;
        this.lanInterface = lanInterface;
        this.nameServers = nameServers.stream().map(Subnet::address).toList();
        this.server = new LanDnsServer(domain, clients, this::resolvers, executor);
    }

    String domain() {
        return domain;
    }

    private List<InetAddress> resolvers() {
        Set<InetAddress> all = new LinkedHashSet<>(nameServers);
        try {
            all.addAll(NetworkFiles.hostDnsServers());
        } catch (IOException e) {
            LOG.warn("lan dns: failed to read the host's DNS servers: {}", e.getMessage());
        }
        return List.copyOf(all);
    }

    /** Starts serving, now that this node is in a swarm with the given advertise address. */
    synchronized void start(InetAddress address) {
        advertised = address;
        refreshAddresses();
    }

    /** Stops serving and discards the cluster's records. */
    synchronized void stop() {
        advertised = null;
        told = ClusterNames.getDefaultInstance();
        refreshAddresses();
    }

    /** Also listens on the floating address, which is null unless this node holds it. */
    synchronized void setFloatingAddress(@Nullable InetAddress address) {
        floating = address;
        refreshAddresses();
    }

    /** Publishes the records that a manager has sent. */
    synchronized void update(ClusterNames names) {
        if (!names.equals(told)) {
            told = names;
            publish();
        }
    }

    /** Reads this node's LAN addresses again, and listens on them. */
    public synchronized void refreshAddresses() {
        InetAddress address = advertised;
        List<InetAddress> now = address == null ? List.of() : LanAddresses.find(lanInterface, address);
        boolean missing = address != null && now.isEmpty() && !lanInterface.isEmpty();
        if (missing && !warned) {
            LOG.warn(
                    "lan dns: not listening: interface {} is missing or has no address; check lan-interface",
                    lanInterface);
        }
        warned = missing;
        if (!now.equals(own)) {
            own = now;
            publish();
        }
        server.listen(Stream.concat(now.stream(), Stream.ofNullable(floating)).toList());
    }

    private void publish() {
        List<LanDnsZone.Node> nodes = new ArrayList<>();
        for (ClusterNames.Node node : told.getNodesList()) {
            nodes.add(new LanDnsZone.Node(
                    node.getName(),
                    addresses(node.getAddressesList()),
                    node.getReady(),
                    node.getPublishesPorts(),
                    node.getAnswersNames()));
        }
        List<LanDnsZone.Service> services = told.getServicesList().stream()
                .map(service -> new LanDnsZone.Service(
                        service.getName(),
                        service.getStack(),
                        service.getOwnNamesList(),
                        service.getOnlyThere()
                                ? Optional.of(service.getNodesList().stream()
                                        .filter(place -> place < nodes.size())
                                        .map(nodes::get)
                                        .toList())
                                : Optional.empty()))
                .toList();
        if (nodes.isEmpty()) {
            nodes.add(new LanDnsZone.Node(HostMachine.hostname(), own, true, true, true));
        }
        server.setZone(new LanDnsZone(nodes, services, own));
    }

    private static List<InetAddress> addresses(List<String> texts) {
        List<InetAddress> addresses = new ArrayList<>();
        for (String text : texts) {
            try {
                addresses.add(Subnet.address(text));
            } catch (IllegalArgumentException e) {
                LOG.debug("lan dns: ignoring invalid node address {}", text);
            }
        }
        return addresses;
    }

    @Override
    public void close() {
        server.close();
        executor.shutdownNow();
    }
}
