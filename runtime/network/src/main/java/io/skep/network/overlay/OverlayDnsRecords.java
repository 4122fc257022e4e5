package io.skep.network.overlay;

import io.skep.common.container.ComposeNames;
import io.skep.common.network.Subnet;
import io.skep.gossip.wire.EndpointRecord;
import java.net.InetAddress;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The DNS records of one overlay network, derived from its endpoint records. A container name resolves to the
 * container. A service name resolves to the virtual IP or, if there is none, to the tasks. {@code tasks.SERVICE} always
 * resolves to the tasks.
 */
final class OverlayDnsRecords {
    private final Map<String, Set<InetAddress>> addresses = new HashMap<>();
    private final Map<InetAddress, String> names = new HashMap<>();

    /** Names such as shop-web-1, which yield to the announced ones. */
    private final Map<String, Set<InetAddress>> derived = new HashMap<>();

    OverlayDnsRecords(OverlayNetwork network, Collection<EndpointRecord> records) {
        for (EndpointRecord record : records) {
            if (address(record.getEndpointIp()).isEmpty() || record.getName().isEmpty()) {
                continue;
            }
            List<InetAddress> task = record.getServiceDisabled() ? List.of() : addresses(record);
            task.forEach(each -> names.putIfAbsent(each, record.getName()));
            if (network.ingress()) {
                // Tasks of all stacks share this network, so no name resolves on it.
                continue;
            }
            if (!record.getServiceDisabled()) {
                add(record.getName(), task);
                record.getTaskAliasesList().forEach(each -> add(each, task));
            }
            if (!record.getServiceName().isEmpty()) {
                List<InetAddress> virtual =
                        List.copyOf(backends(network, record).keySet());
                List<InetAddress> service = virtual.isEmpty() ? task : virtual;
                addService(record.getServiceName(), task, service);
                record.getAliasesList().forEach(each -> addService(each, task, service));
                for (String name :
                        ComposeNames.inDns(record.getName(), record.getServiceName(), record.getAliasesList())) {
                    derived.computeIfAbsent(name.toLowerCase(Locale.ROOT), _ -> new LinkedHashSet<>())
                            .addAll(task);
                }
            }
        }
    }

    private void addService(String name, List<InetAddress> task, List<InetAddress> service) {
        add("tasks." + name, task);
        add(name, service);
    }

    private void add(String name, List<InetAddress> more) {
        if (!more.isEmpty()) {
            addresses
                    .computeIfAbsent(name.toLowerCase(Locale.ROOT), _ -> new LinkedHashSet<>())
                    .addAll(more);
        }
    }

    /**
     * Maps each virtual IP of a task's service to the task's address; empty for DNS round robin. The IPv6 virtual IP is
     * derived from the IPv4 one, so it needs no allocation.
     */
    static Map<InetAddress, InetAddress> backends(OverlayNetwork network, EndpointRecord record) {
        Optional<InetAddress> virtual = address(record.getVirtualIp());
        Optional<InetAddress> own = address(record.getEndpointIp());
        if (virtual.isEmpty() || own.isEmpty()) {
            return Map.of();
        }
        Map<InetAddress, InetAddress> backends = new LinkedHashMap<>();
        backends.put(virtual.get(), own.get());
        for (String more : record.getMoreEndpointIpsList()) {
            Optional<InetAddress> task = address(more);
            task.flatMap(each -> network.mapToIpv6(virtual.get(), each))
                    .ifPresent(each -> backends.put(each, task.get()));
        }
        return backends;
    }

    /** Returns an endpoint's addresses, IPv4 first. */
    static List<InetAddress> addresses(EndpointRecord record) {
        return Stream.concat(Stream.of(record.getEndpointIp()), record.getMoreEndpointIpsList().stream())
                .flatMap(each -> address(each).stream())
                .toList();
    }

    /** Parses an address; empty for anything else, such as a placeholder. */
    static Optional<InetAddress> address(String text) {
        try {
            return Optional.of(Subnet.address(text));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Resolves a lower-case name; empty if it is unknown. */
    List<InetAddress> addresses(String name) {
        return List.copyOf(addresses.getOrDefault(name, derived.getOrDefault(name, Set.of())));
    }

    Set<String> all() {
        return Set.copyOf(addresses.keySet());
    }

    /** Returns the name of the container that has an address. */
    Optional<String> name(InetAddress address) {
        return Optional.ofNullable(names.get(address));
    }
}
