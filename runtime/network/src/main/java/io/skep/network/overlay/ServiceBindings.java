package io.skep.network.overlay;

import static java.util.Objects.requireNonNull;

import io.skep.common.network.Subnet;
import io.skep.gossip.Gossip;
import io.skep.gossip.wire.EndpointRecord;
import io.skep.gossip.wire.PeerRecord;
import io.skep.gossip.wire.PortConfig;
import io.skep.network.overlay.JoinedNetwork.RemoteEntry;
import io.skep.network.service.ServiceNetwork;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Derives the backends of virtual IPs and the tasks behind ingress ports from endpoint records, and passes them to
 * {@link ServiceNetwork}. Guarded by its owner.
 */
final class ServiceBindings {
    private final ServiceNetwork services;

    /**
     * Names of the nodes that run Skep, including those that have left: a node's entries are handled after it leaves
     * and before it rejoins. A name stays with one daemon's data directory.
     */
    private final Set<String> skepNodes = new HashSet<>();

    private Map<String, Gossip.Member> members = Map.of();

    /** The remote hosts that do not reply to pings. */
    private Set<InetAddress> unreachable = Set.of();

    /** The ingress addresses of the Windows nodes, as the managers list them. */
    private Set<String> windowsAddresses = Set.of();

    /** The gossip records of these addresses, by the name of their node. */
    private final Map<String, PeerRecord> windowsNodes = new HashMap<>();

    ServiceBindings(ServiceNetwork services) {
        this.services = services;
    }

    /** Applies the creation, change or removal of a record. */
    void changed(JoinedNetwork joined, @Nullable EndpointRecord before, @Nullable EndpointRecord after) {
        for (EndpointRecord gossiped : new EndpointRecord[] {before, after}) {
            EndpointRecord each = gossiped != null && gossiped.hasStarting() ? gossiped.getStarting() : gossiped;
            if (each == null || each.getServiceId().isEmpty()) {
                continue;
            }
            if (joined.network.ingress()) {
                publish(joined, each.getServiceId());
            } else {
                OverlayDnsRecords.backends(joined.network, each)
                        .keySet()
                        .forEach(address -> updateVip(joined, address));
            }
        }
    }

    private void updateVip(JoinedNetwork joined, InetAddress virtual) {
        Map<String, EndpointRecord> records = new HashMap<>();
        Map<String, InetAddress> addresses = new HashMap<>();
        BiConsumer<String, EndpointRecord> collect = (endpoint, record) -> {
            InetAddress task =
                    OverlayDnsRecords.backends(joined.network, record).get(virtual);
            if (task != null) {
                records.put(endpoint, record);
                addresses.put(endpoint, task);
            }
        };
        joined.forEachRecord(collect);
        joined.startingRecords().forEach((key, record) -> {
            // The task may have been announced since.
            if (!records.containsKey(AliasRecords.endpointId(key))) {
                collect.accept(key, record);
            }
        });
        if (records.isEmpty()) {
            services.removeService(joined.network.id(), virtual);
            return;
        }
        Set<String> ready = ready(joined, records);
        List<ServiceNetwork.Backend> backends = new ArrayList<>();
        addresses.forEach((endpoint, task) -> backends.add(new ServiceNetwork.Backend(task, ready.contains(endpoint))));
        services.putService(joined.network.id(), virtual, backends);
    }

    /**
     * Returns the tasks that get new connections: those that are not draining, on reachable hosts with a running
     * daemon. If there are none, orphaned tasks are used. If no host is reachable, all are used, because this node may
     * be the isolated one.
     */
    private Set<String> ready(JoinedNetwork joined, Map<String, EndpointRecord> tasks) {
        Set<String> enabled = new HashSet<>();
        tasks.forEach((endpoint, record) -> {
            if (!record.getServiceDisabled()) {
                enabled.add(endpoint);
            }
        });
        Set<String> reachable = new HashSet<>(enabled);
        reachable.removeIf(endpoint -> isOn(joined, endpoint, unreachable));
        Set<String> supervised = new HashSet<>(reachable);
        supervised.removeIf(joined::isOrphaned);
        return !supervised.isEmpty() ? supervised : reachable.isEmpty() ? enabled : reachable;
    }

    private static boolean isOn(JoinedNetwork joined, String endpoint, Set<InetAddress> hosts) {
        return !hosts.isEmpty() && joined.host(endpoint).filter(hosts::contains).isPresent();
    }

    boolean isReachable(PeerRecord peer) {
        return unreachable.isEmpty() || !unreachable.contains(Subnet.address(peer.getTunnelEndpointIp()));
    }

    /** Updates the unreachable hosts: disables their tasks, and re-enables those of recovered hosts. */
    void setUnreachable(Set<InetAddress> now, Collection<JoinedNetwork> networks) {
        Set<InetAddress> changed = new HashSet<>(now);
        changed.addAll(unreachable);
        changed.removeIf(each -> now.contains(each) && unreachable.contains(each));
        unreachable = now;
        for (JoinedNetwork joined : networks) {
            Set<EndpointRecord> concerned = new HashSet<>();
            Set<InetAddress> unanswered = new HashSet<>();
            joined.forEachRecord((endpoint, record) -> {
                if (isOn(joined, endpoint, changed)) {
                    concerned.add(record);
                    if (isOn(joined, endpoint, now)) {
                        unanswered.addAll(OverlayDnsRecords.addresses(record));
                    }
                }
            });
            if (joined.network.ingress()) {
                concerned.stream().map(EndpointRecord::getServiceId).distinct().forEach(id -> publish(joined, id));
            } else {
                concerned.stream()
                        .flatMap(each -> OverlayDnsRecords.backends(joined.network, each).keySet().stream())
                        .distinct()
                        .forEach(each -> updateVip(joined, each));
            }
            if (!unanswered.isEmpty()) {
                services.markUnreachable(joined.network.ingress() ? null : joined.network.id(), unanswered);
            }
        }
    }

    /** Removes the services of a network that this node has left. */
    void left(JoinedNetwork joined) {
        Set<InetAddress> addresses = new HashSet<>();
        Set<String> ids = new HashSet<>();
        List<EndpointRecord> records = new ArrayList<>(joined.allRecords());
        records.addAll(joined.startingRecords().values());
        for (EndpointRecord record : records) {
            addresses.addAll(OverlayDnsRecords.backends(joined.network, record).keySet());
            ids.add(record.getServiceId());
        }
        if (joined.network.ingress()) {
            ids.stream().filter(id -> !id.isEmpty()).forEach(services::unpublish);
        } else {
            addresses.forEach(each -> services.removeService(joined.network.id(), each));
        }
    }

    // ---- published ports

    void members(Map<String, Gossip.Member> byName, @Nullable JoinedNetwork ingress) {
        members = Map.copyOf(byName);
        byName.values().stream()
                .filter(Gossip.Member::isSkep)
                .map(Gossip.Member::name)
                .forEach(skepNodes::add);
        if (ingress != null) {
            peersChanged(ingress);
        }
    }

    void setWindowsAddresses(Set<String> addresses, @Nullable JoinedNetwork ingress) {
        boolean changed = !addresses.equals(windowsAddresses);
        windowsAddresses = addresses;
        if (changed && ingress != null) {
            peersChanged(ingress);
        }
    }

    /** Returns the endpoint of a node's load balancer on the ingress network, or null unless it runs Windows. */
    @Nullable
    PeerRecord windowsBalancer(String owner) {
        return windowsNodes.get(owner);
    }

    /** Republishes all services after the members or their ingress endpoints have changed. */
    void peersChanged(JoinedNetwork ingress) {
        Map<InetAddress, InetAddress> vteps = new HashMap<>();
        windowsNodes.clear();
        for (RemoteEntry<PeerRecord> peer : ingress.peers.values()) {
            if (runsSkep(peer)) {
                Gossip.Member member = members.get(peer.owner());
                OverlayDnsRecords.address(peer.value().getTunnelEndpointIp())
                        .ifPresent(vtep -> vteps.put(vtep, member == null ? vtep : member.address()));
            } else if (windowsAddresses.contains(peer.value().getEndpointIp())) {
                windowsNodes.put(peer.owner(), peer.value());
            }
        }
        services.peers(vteps);
        Set<String> ids = new HashSet<>();
        ingress.allRecords().forEach(each -> ids.add(each.getServiceId()));
        ids.remove("");
        ids.forEach(id -> publish(ingress, id));
    }

    private boolean runsSkep(RemoteEntry<?> remote) {
        return remote.orphaned() || runsSkep(remote.owner());
    }

    /** Returns the gossip members by name, including this node. */
    Map<String, Gossip.Member> members() {
        return members;
    }

    boolean runsSkep(String owner) {
        return skepNodes.contains(owner);
    }

    private void publish(JoinedNetwork ingress, String serviceId) {
        Map<String, EndpointRecord> records = new HashMap<>();
        Map<String, ServiceNetwork.Location> locations = new HashMap<>();
        ingress.forEachRecord((endpoint, record) -> {
            if (record.getServiceId().equals(serviceId)
                    && OverlayDnsRecords.address(record.getEndpointIp()).isPresent()) {
                locate(ingress, endpoint).ifPresent(at -> {
                    records.put(endpoint, record);
                    locations.put(endpoint, at);
                });
            }
        });
        if (records.isEmpty()) {
            services.unpublish(serviceId);
            return;
        }
        Set<String> ready = ready(ingress, records);
        Map<InetAddress, String> endpoints = new HashMap<>();
        records.forEach((endpoint, record) -> endpoints.put(Subnet.address(record.getEndpointIp()), endpoint));
        Map<List<ServiceNetwork.Port>, List<ServiceNetwork.Task>> tasks = new HashMap<>();
        endpoints.forEach((address, endpoint) -> tasks.computeIfAbsent(
                        ports(requireNonNull(records.get(endpoint))), _ -> new ArrayList<>())
                .add(new ServiceNetwork.Task(
                        address, ready.contains(endpoint), requireNonNull(locations.get(endpoint)))));
        services.publish(serviceId, records.values().iterator().next().getServiceName(), tasks);
    }

    /** Returns a task's location; empty until the address to reach it is known. */
    private Optional<ServiceNetwork.Location> locate(JoinedNetwork ingress, String endpoint) {
        RemoteEntry<EndpointRecord> remote = ingress.records.get(endpoint);
        if (remote == null) {
            return Optional.ofNullable(ingress.locations.get(endpoint));
        }
        return runsSkep(remote)
                ? ingress.host(endpoint).map(ServiceNetwork.Location.SkepNode::new)
                : Optional.of(new ServiceNetwork.Location.DockerNode(windowsNodes.containsKey(remote.owner())));
    }

    private static List<ServiceNetwork.Port> ports(EndpointRecord record) {
        List<ServiceNetwork.Port> ports = new ArrayList<>();
        record.getIngressPortsList().forEach(each -> ports.add(port(each, null)));
        for (PortConfig each : record.getBoundPortsList()) {
            OverlayDnsRecords.address(each.getAddress()).ifPresent(address -> ports.add(port(each, address)));
        }
        return ports;
    }

    private static ServiceNetwork.Port port(PortConfig port, @Nullable InetAddress address) {
        return new ServiceNetwork.Port(
                port.getProtocol().name().toLowerCase(Locale.ROOT),
                port.getPublishedPort(),
                port.getTargetPort(),
                address);
    }

    /** Returns either the bound ports or the ingress ports, as they are gossiped. */
    static List<PortConfig> records(List<ServiceNetwork.Port> ports, boolean bound) {
        return ports.stream()
                .filter(each -> (each.address() != null) == bound)
                .map(each -> PortConfig.newBuilder()
                        .setAddress(each.address() == null ? "" : Subnet.text(each.address()))
                        .setProtocol(PortConfig.Protocol.valueOf(each.protocol().toUpperCase(Locale.ROOT)))
                        .setPublishedPort(each.published())
                        .setTargetPort(each.target())
                        .build())
                .toList();
    }
}
