package io.skep.task.project;

import io.skep.common.network.Subnet;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.PortBinding;
import io.skep.engine.record.PortBindings;
import io.skep.network.LocalNetwork;
import io.skep.wire.ProjectContainer;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** How clients reach a container. */
final class ContainerNetworking {
    private static final String SHARED = "container:";
    private static final int PORTS_MAX = 64;

    private final ContainerRecord owner;
    private final Map<String, String> drivers;

    /** @param drivers of the engine's networks, by name */
    ContainerNetworking(ContainerRecord container, Containers containers, Map<String, String> drivers) {
        this.drivers = drivers;
        String mode = container.getHostConfig().getNetworkMode();
        Container other = mode.startsWith(SHARED) ? containers.find(each -> mode.equals(SHARED + each.getId())) : null;
        this.owner = other == null ? container : other.record();
    }

    /** Returns its address on a bridge network, while it has one. */
    Optional<InetAddress> address() {
        return networks("bridge"::equals)
                .map(name -> owner.getEndpointsOrThrow(name).getIpAddress())
                .filter(address -> !address.isEmpty())
                .findFirst()
                .map(Subnet::address);
    }

    void describe(ProjectContainer.Builder summary) {
        summary.setBridged(networks("bridge"::equals).findAny().isPresent())
                .setLanNetwork(
                        owner.getHostConfig().getNetworkMode().equals("host")
                                ? "host"
                                : networks(LocalNetwork::usesSubInterfaces)
                                        .findFirst()
                                        .orElse(""));
        // The settings stand in while nothing is published, so that a restart changes no report.
        Map<String, PortBindings> ports = new TreeMap<>(owner.getHostConfig().getPortBindingsMap());
        if (owner.getHostConfig().getPublishAllPorts()) {
            PortBindings chosen = PortBindings.newBuilder()
                    .addBindings(PortBinding.getDefaultInstance())
                    .build();
            owner.getConfig().getExposedPortsList().forEach(port -> ports.putIfAbsent(port, chosen));
        }
        ports.putAll(owner.getPortsMap());
        List<ProjectContainer.Port> all = ports.entrySet().stream()
                .flatMap(
                        port -> port.getValue().getBindingsList().stream().map(binding -> port(port.getKey(), binding)))
                .distinct()
                .toList();
        summary.addAllPorts(all.subList(0, Math.min(all.size(), PORTS_MAX)));
        summary.setMorePorts(all.size() > PORTS_MAX);
    }

    private Stream<String> networks(Predicate<String> driver) {
        return owner.getEndpointsMap().keySet().stream()
                .filter(name -> driver.test(drivers.getOrDefault(name, "")))
                .sorted();
    }

    private static ProjectContainer.Port port(String key, PortBinding binding) {
        String[] parts = key.split("/", 2);
        return ProjectContainer.Port.newBuilder()
                .setAddress(Set.of("0.0.0.0", "::").contains(binding.getHostIp()) ? "" : binding.getHostIp())
                .setPublished(number(binding.getHostPort()))
                .setTarget(number(parts[0]))
                .setProtocol(parts.length > 1 ? parts[1] : "tcp")
                .build();
    }

    private static int number(String text) {
        return text.matches("[0-9]{1,5}") ? Integer.parseInt(text) : 0;
    }
}
