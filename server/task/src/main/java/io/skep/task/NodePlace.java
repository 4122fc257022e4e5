package io.skep.task;

import io.skep.agent.ClusterNetworking;
import io.skep.agent.Enrolment;
import io.skep.agent.NodeAddresses;
import io.skep.common.EngineException;
import io.skep.gossip.Gossip;
import io.skep.network.Networks;
import io.skep.network.kernel.Ipsec;
import io.skep.network.kernel.Subnet;
import io.skep.network.overlay.ClusterPlace;
import io.skep.network.overlay.OverlayNetwork;
import io.skep.wire.EncryptionKey;
import io.skep.wire.NetworkAttachment;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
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
final class NodePlace {
    private static final Logger LOG = LoggerFactory.getLogger(NodePlace.class);
    private static final Duration PAUSE = Duration.ofSeconds(5);
    private static final String GOSSIP = "networking:gossip";
    private static final String IPSEC = "networking:ipsec";

    private final Supplier<Networks> networks;
    private final ContainerPlaces places;
    private final AtomicReference<@Nullable ClusterNetworking> newest = new AtomicReference<>();
    private final ReentrantLock lock = new ReentrantLock();
    private volatile @Nullable NodeAddresses addresses;
    private volatile @Nullable ClusterNetworking last;

    NodePlace(Supplier<Networks> networks, ContainerPlaces places) {
        this.networks = networks;
        this.places = places;
    }

    /** Applies what managers said last again, with these addresses. */
    void addresses(NodeAddresses next) {
        addresses = next;
        ClusterNetworking told = last;
        if (told != null) {
            newest.compareAndSet(null, told);
            Thread.ofVirtual().name("networks-of-swarm").start(this::apply);
        }
    }

    /** The node is part of no swarm any more. */
    void leave() {
        addresses = null;
        last = null;
    }

    /** Hands it on without waiting. */
    void tell(ClusterNetworking networking) {
        last = networking;
        newest.set(networking);
        Thread.ofVirtual().name("networks-of-swarm").start(this::apply);
    }

    /** Returns when the engine's networks know what was told before. */
    void apply() {
        lock.lock();
        try {
            ClusterNetworking next = newest.getAndSet(null);
            NodeAddresses own = addresses;
            if (next != null && own != null) {
                tellNow(own, next);
            }
        } finally {
            lock.unlock();
        }
    }

    private void tellNow(NodeAddresses own, ClusterNetworking next) {
        try {
            networks.get().places(places);
            networks.get().cluster().place(place(networks.get(), own, next));
            networks.get()
                    .dataPath()
                    .managers(next.managers().stream()
                            .filter(each -> !each.getNodeId().equals(own.nodeId()))
                            .map(each -> Enrolment.address(each.getAddr()))
                            .toList());
        } catch (IOException | EngineException | IllegalArgumentException e) {
            LOG.error("failed to configure swarm networking on this node, will retry: {}", e.getMessage());
            again(next);
        }
    }

    /** Tries again later, with what managers have said by then. */
    private void again(ClusterNetworking failed) {
        newest.compareAndSet(null, failed);
        Thread.ofVirtual().name("networks-of-swarm").start(() -> {
            try {
                Thread.sleep(PAUSE);
                apply();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        });
    }

    private static ClusterPlace place(Networks networks, NodeAddresses own, ClusterNetworking told) throws IOException {
        OverlayNetwork ingress = null;
        Subnet address = null;
        for (NetworkAttachment attachment : told.attachments()) {
            if (attachment.getNetwork().getSpec().getIngress() && attachment.getAddressesCount() > 0) {
                networks.provide(OverlayRecords.of(attachment.getNetwork()));
                ingress = networks.overlay(attachment.getNetwork().getId());
                address = Subnet.parse(attachment.getAddresses(0));
            }
        }
        List<Gossip.Key> keys = new ArrayList<>();
        List<Ipsec.Key> pathKeys = new ArrayList<>();
        for (EncryptionKey key : told.keys()) {
            if (key.getSubsystem().equals(GOSSIP)) {
                keys.add(new Gossip.Key(key.getKey(), key.getLamportTime()));
            } else if (key.getSubsystem().equals(IPSEC)) {
                pathKeys.add(new Ipsec.Key(key.getKey(), (int) key.getLamportTime()));
            }
        }
        List<InetAddress> managers = told.managers().stream()
                .filter(each -> !each.getNodeId().equals(own.nodeId()))
                .map(each -> host(each.getAddr()))
                .toList();
        return new ClusterPlace(
                own.nodeId(),
                own.listen(),
                own.advertised(),
                own.data(),
                told.dataPort(),
                keys,
                pathKeys,
                managers,
                networks.outsideLink(),
                ingress,
                address);
    }

    /** Returns the host of an address such as 192.168.1.11:2377 or [fd00::1]:2377. */
    private static InetAddress host(String address) {
        int colon = address.lastIndexOf(':');
        String host = address.substring(0, colon);
        return Subnet.address(host.startsWith("[") ? host.substring(1, host.length() - 1) : host);
    }
}
