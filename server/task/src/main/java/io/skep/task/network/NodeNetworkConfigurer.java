package io.skep.task.network;

import io.skep.agent.ca.Enrolment;
import io.skep.agent.exec.ClusterNetworkConfig;
import io.skep.agent.exec.NodeAddresses;
import io.skep.common.EngineException;
import io.skep.common.network.HostAndPort;
import io.skep.common.network.Subnet;
import io.skep.gossip.Gossip;
import io.skep.network.Networks;
import io.skep.network.kernel.Ipsec;
import io.skep.network.overlay.NodeNetworkConfig;
import io.skep.network.overlay.OverlayNetwork;
import io.skep.task.container.OverlayRecords;
import io.skep.wire.EncryptionKey;
import io.skep.wire.NetworkAttachment;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the node's network configuration from the managers to the engine, as soon as the engine has started. Updates
 * are serialized, and only the latest is applied.
 */
public final class NodeNetworkConfigurer {
    private static final Logger LOG = LoggerFactory.getLogger(NodeNetworkConfigurer.class);
    private static final Duration RETRY_DELAY = Duration.ofSeconds(5);
    private static final String GOSSIP = "networking:gossip";
    private static final String IPSEC = "networking:ipsec";

    private final Supplier<Networks> networks;
    private final ContainerAttachments attachments;
    private final AtomicReference<@Nullable ClusterNetworkConfig> newest = new AtomicReference<>();
    private final ReentrantLock lock = new ReentrantLock();
    private volatile @Nullable NodeAddresses addresses;
    private volatile @Nullable ClusterNetworkConfig last;
    private volatile long keyClock;

    public NodeNetworkConfigurer(Supplier<Networks> networks, ContainerAttachments places) {
        this.networks = networks;
        this.attachments = places;
    }

    /** Sets the node's addresses, and applies the latest network configuration again. */
    public void setAddresses(NodeAddresses next) {
        addresses = next;
        ClusterNetworkConfig received = last;
        if (received != null) {
            newest.compareAndSet(null, received);
            Thread.ofVirtual().name("networks-of-swarm").start(this::apply);
        }
    }

    /** Discards the configuration, because the node has left the swarm. */
    public void leave() {
        addresses = null;
        last = null;
        keyClock = 0;
    }

    /** Returns the Lamport time of the newest key that is in use. */
    public long keyClock() {
        return keyClock;
    }

    /** Applies a new configuration in the background. */
    public void update(ClusterNetworkConfig networking) {
        last = networking;
        newest.set(networking);
        Thread.ofVirtual().name("networks-of-swarm").start(this::apply);
    }

    /** Applies the pending configuration, if any, and waits for an update that is in progress. */
    public void apply() {
        lock.lock();
        try {
            ClusterNetworkConfig next = newest.getAndSet(null);
            NodeAddresses own = addresses;
            if (next != null && own != null) {
                configure(own, next);
            }
        } finally {
            lock.unlock();
        }
    }

    private void configure(NodeAddresses own, ClusterNetworkConfig next) {
        try {
            networks.get().attacher(attachments);
            networks.get().cluster().setWindowsNodes(Set.copyOf(next.windowsNodes()));
            networks.get().cluster().configure(toConfig(networks.get(), own, next));
            keyClock = next.keys().stream()
                    .mapToLong(EncryptionKey::getLamportTime)
                    .max()
                    .orElse(0);
            networks.get().cluster().setMissingAliases(missingAliases(next));
            networks.get().cluster().setDockerEngines(own.dockerEngines());
            networks.get()
                    .dataPath()
                    .managers(next.managers().stream()
                            .filter(each -> !each.getNodeId().equals(own.nodeId()))
                            .map(each -> Enrolment.parseAddress(each.getAddr()))
                            .toList());
        } catch (IOException | EngineException | IllegalArgumentException e) {
            LOG.error("failed to configure swarm networking on this node, will retry: {}", e.getMessage());
            retryLater(next);
        }
    }

    /** Reads the aliases that tasks on other engines lack, which managers send as {@code SERVICE_ID=ALIAS}. */
    private static Map<String, Map<String, Set<String>>> missingAliases(ClusterNetworkConfig received) {
        Map<String, Map<String, Set<String>>> byNetwork = new HashMap<>();
        for (NetworkAttachment attachment : received.attachments()) {
            for (String entry : attachment.getAliasesList()) {
                int equals = entry.indexOf('=');
                if (equals > 0) {
                    byNetwork
                            .computeIfAbsent(attachment.getNetwork().getId(), _ -> new HashMap<>())
                            .computeIfAbsent(entry.substring(0, equals), _ -> new HashSet<>())
                            .add(entry.substring(equals + 1));
                }
            }
        }
        return byNetwork;
    }

    /** Retries after a delay, with the configuration that is the latest by then. */
    private void retryLater(ClusterNetworkConfig failed) {
        newest.compareAndSet(null, failed);
        Thread.ofVirtual().name("networks-of-swarm").start(() -> {
            try {
                Thread.sleep(RETRY_DELAY);
                apply();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
    }

    private static NodeNetworkConfig toConfig(Networks networks, NodeAddresses own, ClusterNetworkConfig received)
            throws IOException {
        OverlayNetwork ingress = null;
        Subnet address = null;
        for (NetworkAttachment attachment : received.attachments()) {
            if (attachment.getNetwork().getSpec().getIngress() && attachment.getAddressesCount() > 0) {
                networks.ensure(OverlayRecords.of(attachment.getNetwork()));
                ingress = networks.overlay(attachment.getNetwork().getId());
                address = Subnet.parse(attachment.getAddresses(0));
            }
        }
        List<Gossip.Key> keys = new ArrayList<>();
        List<Ipsec.Key> pathKeys = new ArrayList<>();
        for (EncryptionKey key : received.keys()) {
            if (key.getSubsystem().equals(GOSSIP)) {
                keys.add(new Gossip.Key(key.getKey(), key.getLamportTime()));
            } else if (key.getSubsystem().equals(IPSEC)) {
                pathKeys.add(new Ipsec.Key(key.getKey(), (int) key.getLamportTime()));
            }
        }
        List<InetAddress> managers = received.managers().stream()
                .filter(each -> !each.getNodeId().equals(own.nodeId()))
                .map(each -> host(each.getAddr()))
                .toList();
        return new NodeNetworkConfig(
                own.nodeId(),
                own.listen(),
                own.advertised(),
                own.data(),
                received.dataPort(),
                keys,
                pathKeys,
                managers,
                networks.gatewayBridgeLink(),
                ingress,
                address);
    }

    /** Returns the host of an address such as 192.168.1.11:2377 or [fd00::1]:2377. */
    private static InetAddress host(String address) {
        return Subnet.address(HostAndPort.parse(address, 0).host());
    }
}
