package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.network.Subnet;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.EndpointIpamConfig;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.PortBinding;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/** Resolves and validates the networks, endpoints, ports and links that a container requests. It changes nothing. */
final class EndpointValidator {
    /** The prefix of the network mode that shares another container's namespace. */
    static final String CONTAINER_MODE = "container:";

    private static final String LABEL_TASK = "com.docker.swarm.task.id";
    private static final String INTERFACE_NAME_OPTION = "com.docker.network.endpoint.ifname";

    private final Networks networks;
    private final boolean hasDefaultBridge;

    EndpointValidator(Networks networks, boolean hasDefaultBridge) {
        this.networks = networks;
        this.hasDefaultBridge = hasDefaultBridge;
    }

    /** Validates a container that is being created. */
    void validate(ContainerRecord container) {
        HostConfig host = container.getHostConfig();
        for (String extra : host.getExtraHostsList()) {
            if (NetworkFiles.separator(extra) < 1) {
                throw EngineException.invalid("bad format for add-host: \"" + extra + "\"");
            }
        }
        for (String server : host.getDnsList()) {
            checkAddress(server, "DNS server");
        }
        host.getPortBindingsMap().forEach((port, bindings) -> {
            PortSpecification ports = PortSpecification.ofContainer(port);
            Networks.requireProtocol(ports.protocol(), ports.first());
            for (PortBinding binding : bindings.getBindingsList()) {
                var _ = ports.hostPorts(binding.getHostPort());
                if (!binding.getHostIp().isEmpty()) {
                    checkAddress(binding.getHostIp(), "IP address");
                }
            }
        });
        container.getConfig().getExposedPortsList().forEach(PortSpecification::ofContainer);
        String mode = mode(container);
        checkLinks(host, mode);
        if (mode.startsWith(CONTAINER_MODE)) {
            if (!host.getPortBindingsMap().isEmpty() || host.getPublishAllPorts()) {
                throw EngineException.invalid(
                        "conflicting options: port publishing and the container type network mode");
            }
            return;
        }
        Map<String, EndpointSettings> planned = plannedEndpoints(container);
        planned.forEach((name, settings) ->
                find(container, name, settings).ifPresent(network -> checkEndpoint(network, settings)));
        if (planned.size() > 1 && planned.keySet().stream().anyMatch(EndpointValidator::isExclusive)) {
            throw EngineException.invalid(
                    "container cannot be connected to multiple networks with one of the networks in private (none) or"
                            + " host mode");
        }
    }

    private void checkLinks(HostConfig host, String mode) {
        if (host.getLinksList().isEmpty()) {
            return;
        }
        if (mode.equals(LocalNetwork.HOST) || mode.startsWith(CONTAINER_MODE)) {
            throw EngineException.invalid("conflicting options: "
                    + (mode.equals(LocalNetwork.HOST) ? "host type networking" : "container type network")
                    + " can't be used with links. This would result in undefined behavior");
        }
        if (mode.equals(LocalNetwork.BRIDGE) && !networks.store().require(mode).isIccEnabled()) {
            throw EngineException.invalid(
                    "links are not supported on the default bridge when icc is false; use a user-defined network, where"
                            + " containers resolve each other by name");
        }
    }

    private static boolean isExclusive(String network) {
        return network.equals(LocalNetwork.HOST) || network.equals(LocalNetwork.NONE);
    }

    static void checkEndpoint(LocalNetwork network, EndpointSettings settings) {
        EndpointIpamConfig ipam = settings.getIpamConfig();
        boolean wantsAddress =
                !ipam.getIpv4Address().isEmpty() || !ipam.getIpv6Address().isEmpty();
        if (network.isPredefined()) {
            if (wantsAddress) {
                throw EngineException.invalid("user specified IP address is supported on user defined networks only");
            }
            if (!settings.getAliasesList().isEmpty()) {
                throw EngineException.invalid(
                        "network-scoped alias is supported only for containers in user defined networks");
            }
        }
        if (!ipam.getIpv4Address().isEmpty()) {
            checkAddress(ipam.getIpv4Address(), "IPv4 address");
        }
        if (!ipam.getIpv6Address().isEmpty()) {
            checkAddress(ipam.getIpv6Address(), "IPv6 address");
        }
        if (!settings.getMacAddress().isEmpty()) {
            normalizeMac(settings.getMacAddress());
        }
        var _ = interfaceName(settings);
        if (network.record().getConfigOnly()) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "cannot connect a container to config-only network \"" + network.name() + "\"");
        }
    }

    /** Returns the name that an endpoint asks for its interface in the container, or an empty string. */
    static String interfaceName(EndpointSettings settings) {
        String name = settings.getDriverOptsOrDefault(INTERFACE_NAME_OPTION, "");
        // Stricter than the kernel, because the name becomes part of firewall rules.
        if (!name.matches("|\\w[\\w.-]{0,14}")) {
            throw EngineException.invalid("invalid interface name \"" + name + "\" in " + INTERFACE_NAME_OPTION
                    + ": expected up to 15 letters, digits, underscores, dots and hyphens");
        }
        return name;
    }

    private static void checkAddress(String text, String field) {
        try {
            var _ = Subnet.address(text);
        } catch (IllegalArgumentException e) {
            throw new EngineException(EngineException.Kind.INVALID, "invalid " + field + ": " + text, e);
        }
    }

    static String normalizeMac(String text) {
        String normalized = text.replace('-', ':').toLowerCase(Locale.ROOT);
        if (!normalized.matches("([0-9a-f]{2}:){5}[0-9a-f]{2}")) {
            throw EngineException.invalid("invalid MAC address: address " + text + ": invalid MAC address");
        }
        return normalized;
    }

    /** Returns the effective network mode: a network reference, or {@link #CONTAINER_MODE} and a container. */
    String mode(ContainerRecord container) {
        if (container.getConfig().getNetworkDisabled()) {
            return LocalNetwork.NONE;
        }
        String mode = container.getHostConfig().getNetworkMode();
        if (mode.isEmpty() || mode.equals("default") || mode.equals(LocalNetwork.BRIDGE)) {
            return hasDefaultBridge ? LocalNetwork.BRIDGE : LocalNetwork.NONE;
        }
        return mode;
    }

    /** Returns the requested endpoints by network name, that of the network mode first. */
    Map<String, EndpointSettings> plannedEndpoints(ContainerRecord container) {
        String mode = mode(container);
        if (mode.startsWith(CONTAINER_MODE)) {
            return Map.of();
        }
        Map<String, EndpointSettings> planned = new LinkedHashMap<>();
        String first = networks.nameOf(mode);
        planned.put(first, EndpointSettings.getDefaultInstance());
        container.getEndpointsMap().entrySet().stream()
                .sorted(Map.Entry.comparingByKey())
                .forEach(each -> planned.put(
                        each.getKey().equals("default")
                                        || (first.equals(LocalNetwork.NONE)
                                                && each.getKey().equals(LocalNetwork.BRIDGE))
                                ? first
                                : networks.nameOf(each.getKey()),
                        each.getValue()));
        return planned;
    }

    /** Validates a request to connect a container to an additional network. */
    void checkConnect(ContainerRecord container, String name) {
        String mode = mode(container);
        if (mode.startsWith(CONTAINER_MODE) || mode.equals(LocalNetwork.HOST)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "container sharing network namespace with another container or host cannot be connected to any other"
                            + " network");
        }
        if (name.equals(LocalNetwork.HOST)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "container cannot be disconnected from host network or connected to host network");
        }
        if (name.equals(LocalNetwork.NONE) || container.containsEndpoints(LocalNetwork.NONE)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "container cannot be connected to multiple networks with one of the networks in private (none)"
                            + " mode");
        }
        if (container.containsEndpoints(name)) {
            throw new EngineException(
                    EngineException.Kind.FORBIDDEN,
                    "endpoint with name " + container.getName() + " already exists in network " + name);
        }
    }

    /**
     * Finds a network. Tasks use its id: if a stack is removed and immediately redeployed, two networks share a name
     * until the old containers have stopped.
     */
    Optional<LocalNetwork> find(ContainerRecord container, String name, EndpointSettings requested) {
        boolean hasId = isTask(container) && !requested.getNetworkId().isEmpty();
        return networks.find(hasId ? requested.getNetworkId() : name);
    }

    static boolean isTask(ContainerRecord container) {
        return container.getConfig().containsLabels(LABEL_TASK);
    }
}
