package io.skep.control.network.allocator;

import io.skep.common.network.Subnet;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.Endpoint;
import io.skep.wire.FormerAddress;
import io.skep.wire.Network;
import io.skep.wire.Service;
import java.net.InetAddress;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Remembers the virtual IPs that services have released, because clients such as nginx resolve a name only once. They
 * are stored in the cluster object for the next leader. Beyond {@link #ADDRESSES_MAX}, the oldest is forgotten.
 */
final class FormerAddresses {
    static final int ADDRESSES_MAX = 128;

    private record Key(String networkId, InetAddress address) {}

    private final LinkedHashMap<Key, FormerAddress> entries = new LinkedHashMap<>();
    private boolean unsaved;

    void load(ClusterState state) {
        Cluster cluster = state.cluster();
        if (cluster != null) {
            cluster.getFormerAddressesList().forEach(this::put);
        }
    }

    private void put(FormerAddress entry) {
        entries.putLast(new Key(entry.getNetworkId(), Subnet.parseHost(entry.getAddress())), entry);
    }

    void add(Service service, Endpoint.VirtualIP released, ClusterState state) {
        Network network = state.networks().get(released.getNetworkId());
        // No name resolves on the ingress network.
        if (network == null || network.getSpec().getIngress()) {
            return;
        }
        entries.values()
                .removeIf(entry -> isOf(entry, service, network.getId())
                        || state.networks().get(entry.getNetworkId()) == null);
        put(FormerAddress.newBuilder()
                .setNetworkId(network.getId())
                .setServiceName(name(service))
                .setAddress(released.getAddr())
                .build());
        if (entries.size() > ADDRESSES_MAX) {
            entries.pollFirstEntry();
        }
        unsaved = true;
    }

    /** Returns the address that a service of this name had last. It may have another owner by now. */
    Optional<String> of(Service service, String networkId) {
        return entries.values().stream()
                .filter(entry -> isOf(entry, service, networkId))
                .map(FormerAddress::getAddress)
                .findFirst();
    }

    boolean contains(String networkId, InetAddress address) {
        return entries.containsKey(new Key(networkId, address));
    }

    void save(Transaction transaction) {
        Cluster cluster = transaction.state().cluster();
        if (!unsaved || cluster == null || transaction.isFull()) {
            return;
        }
        unsaved = false;
        List<FormerAddress> all = List.copyOf(entries.values());
        if (!all.equals(cluster.getFormerAddressesList())) {
            transaction.put(
                    Kind.CLUSTER,
                    cluster.toBuilder()
                            .clearFormerAddresses()
                            .addAllFormerAddresses(all)
                            .build());
        }
    }

    private static boolean isOf(FormerAddress entry, Service service, String networkId) {
        return entry.getNetworkId().equals(networkId) && entry.getServiceName().equals(name(service));
    }

    private static String name(Service service) {
        return service.getSpec().getAnnotations().getName().toLowerCase(Locale.ROOT);
    }
}
