package io.skep.control.command;

import io.skep.common.network.Subnet;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.CommandException;
import io.skep.control.model.CommandException.Code;
import io.skep.control.model.Lookups;
import io.skep.store.ClusterState;
import io.skep.wire.HostOptions;
import io.skep.wire.HostOptions.BoundPort;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.PortConfig;
import io.skep.wire.Registry;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Rejects bound ports that cannot work, and conflicts between bound ports and any other ports. */
final class BoundPortRules {
    private record PortKey(PortConfig.Protocol protocol, int published) {}

    /**
     * A service's use of a port number.
     *
     * @param address null for a port of the endpoint, which takes all addresses
     */
    private record Use(PortConfig port, @Nullable InetAddress address) {
        PortKey key() {
            return new PortKey(port.getProtocol(), port.getPublishedPort());
        }

        /** Conflicts between two endpoint ports follow Docker's rules, and are not checked here. */
        boolean conflictsWith(Use other) {
            if (address == null || other.address == null) {
                return address != null || other.address != null;
            }
            boolean wildcard = address.isAnyLocalAddress() || other.address.isAnyLocalAddress();
            return wildcard
                    ? address.getAddress().length == other.address.getAddress().length
                    : address.equals(other.address);
        }

        String kind() {
            if (address != null) {
                return "a port bound to " + Subnet.text(address);
            }
            return port.getPublishMode() == PortConfig.PublishMode.HOST ? "a host-published port" : "an ingress port";
        }
    }

    private BoundPortRules() {}

    /** @param spec with its host options and network ids resolved */
    static void check(ClusterState state, String serviceId, ServiceSpec spec) {
        if (!BoundPorts.of(spec.getTask()).isEmpty()) {
            checkNetworks(state, spec);
            checkRegistry(state, spec);
        }
        Map<PortKey, List<Use>> own = new HashMap<>();
        for (Use use : uses(spec, spec.getEndpoint().getPortsList())) {
            List<Use> earlier = own.computeIfAbsent(use.key(), _ -> new ArrayList<>());
            if (earlier.stream().anyMatch(use::conflictsWith)) {
                throw invalid("duplicate published ports provided: port '"
                        + use.port().getPublishedPort() + "' is published twice on the same address");
            }
            earlier.add(use);
        }
        if (own.isEmpty()) {
            return;
        }
        for (Service other : state.services().values()) {
            if (!other.getId().equals(serviceId) && !other.getDown()) {
                checkConflicts(own, other);
            }
        }
    }

    private static void checkConflicts(Map<PortKey, List<Use>> own, Service other) {
        List<PortConfig> ports = other.hasEndpoint()
                ? other.getEndpoint().getPortsList()
                : other.getSpec().getEndpoint().getPortsList();
        for (Use theirs : uses(other.getSpec(), ports)) {
            if (own.getOrDefault(theirs.key(), List.of()).stream().anyMatch(theirs::conflictsWith)) {
                throw invalid("port '" + theirs.port().getPublishedPort() + "' is already in use by service '"
                        + other.getSpec().getAnnotations().getName() + "' (" + other.getId() + ") as "
                        + theirs.kind() + adviceIfStopped(other));
            }
        }
    }

    /** Completes the error for a port in use. Under Docker Compose, a stopped container would not hold it. */
    static String adviceIfStopped(Service holder) {
        return holder.getStopped()
                ? "; a stopped service keeps its ports, so remove it, or run skep compose down in its project"
                : "";
    }

    private static List<Use> uses(ServiceSpec spec, List<PortConfig> endpointPorts) {
        List<Use> uses = new ArrayList<>();
        for (PortConfig port : endpointPorts) {
            if (port.getPublishedPort() != 0) {
                uses.add(new Use(port, null));
            }
        }
        for (BoundPort port : BoundPorts.of(spec.getTask())) {
            uses.add(new Use(BoundPorts.portConfig(port), Subnet.address(port.getAddress())));
        }
        return uses;
    }

    private static void checkNetworks(ClusterState state, ServiceSpec spec) {
        HostOptions options = spec.getTask().getContainer().getHostOptions();
        if (options.getNoNetwork() || !options.getNetworkService().isEmpty()) {
            throw invalid("conflicting options: the labels io.skep.ports and io.skep.network-mode; publish the port"
                    + " on a service that has its own network");
        }
        for (NetworkAttachmentConfig config : Lookups.networksOf(spec)) {
            Network network = Lookups.network(state, config.getTarget());
            if (network != null && network.getSpec().getAnnotations().getName().equals("host")) {
                throw invalid("conflicting options: the label io.skep.ports and the network host; remove the label,"
                        + " and configure the address in the application");
            }
        }
        if (Lookups.ingress(state) == null) {
            throw new CommandException(
                    Code.FAILED_PRECONDITION, "service needs ingress network, but no ingress network is present");
        }
    }

    private static void checkRegistry(ClusterState state, ServiceSpec spec) {
        Registry registry = Lookups.requireCluster(state).getRegistry();
        if (registry.getEnabled()
                && BoundPorts.of(spec.getTask()).stream()
                        .anyMatch(port -> !port.getUdp() && port.getPublishedPort() == registry.getPort())) {
            throw invalid("port '" + registry.getPort()
                    + "' is already in use by the cluster registry; publish another port, or move the registry"
                    + " with \"skep registry up --port PORT\"");
        }
    }

    /** Rejects a registry port that a service has bound. */
    static void checkRegistryPort(ClusterState state, int number) {
        for (Service service : state.services().values()) {
            if (!service.getDown()
                    && BoundPorts.of(service.getSpec().getTask()).stream()
                            .anyMatch(port -> !port.getUdp() && port.getPublishedPort() == number)) {
                throw new CommandException(
                        Code.FAILED_PRECONDITION,
                        "port " + number + " is already published by service "
                                + service.getSpec().getAnnotations().getName()
                                + "; choose another registry port with --port");
            }
        }
    }

    private static CommandException invalid(String message) {
        return new CommandException(Code.INVALID_ARGUMENT, message);
    }
}
