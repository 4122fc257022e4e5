package io.skep.task.network;

import io.skep.common.network.Subnet;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.TaskPorts;
import io.skep.network.TaskDnsNames;
import io.skep.network.overlay.EndpointAnnouncement;
import io.skep.network.service.ServiceNetwork;
import io.skep.task.container.TaskTemplates;
import io.skep.wire.Endpoint;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.PortConfig;
import io.skep.wire.Task;
import java.net.InetAddress;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Builds the announcement that tells other nodes about a task's endpoint in an overlay network. */
final class TaskAnnouncement {
    private TaskAnnouncement() {}

    /**
     * Builds the announcement.
     *
     * @param names the DNS names that resolve to this task's container only
     * @param outside the container's node-local addresses, for published ports
     */
    static EndpointAnnouncement of(
            Task task,
            NetworkAttachment attachment,
            Set<String> names,
            ServiceNetwork.Location.@Nullable Local outside) {
        boolean ingress = attachment.getNetwork().getSpec().getIngress();
        return new EndpointAnnouncement(
                TaskTemplates.name(task),
                // A one-off task has no service that its aliases could name.
                task.hasOneOff()
                        ? Stream.concat(names.stream(), attachment.getAliasesList().stream())
                                .collect(Collectors.toSet())
                        : names,
                task.hasOneOff() ? "" : task.getServiceAnnotations().getName(),
                task.getServiceId(),
                fixedAliases(task, attachment),
                virtualIp(task, attachment.getNetwork().getId()),
                ingress ? ports(task) : List.of(),
                ingress ? outside : null);
    }

    /** Builds the announcement of a task that is not healthy yet. It has all aliases, and no published ports. */
    static EndpointAnnouncement starting(Task task, NetworkAttachment attachment) {
        return new EndpointAnnouncement(
                TaskTemplates.name(task),
                Set.of(),
                task.getServiceAnnotations().getName(),
                task.getServiceId(),
                Set.copyOf(attachment.getAliasesList()),
                virtualIp(task, attachment.getNetwork().getId()),
                List.of(),
                null);
    }

    /** Returns the aliases that are in the task's spec, and therefore never change. */
    private static Set<String> fixedAliases(Task task, NetworkAttachment attachment) {
        return task.getSpec().getNetworksList().stream()
                .filter(config ->
                        config.getTarget().equals(attachment.getNetwork().getId()))
                .flatMap(config -> config.getAliasesList().stream())
                .collect(Collectors.toSet());
    }

    /** Returns the other aliases, such as those of the label io.skep.aliases. */
    static Set<String> changeableAliases(Task task, NetworkAttachment attachment) {
        Set<String> aliases = new HashSet<>(attachment.getAliasesList());
        aliases.removeAll(fixedAliases(task, attachment));
        return aliases;
    }

    /** Returns the names by which a task reaches itself. */
    static TaskDnsNames dnsNames(Task task) {
        Map<String, Set<String>> aliases = new HashMap<>();
        for (NetworkAttachment attachment : task.getNetworksList()) {
            if (!attachment.getNetwork().getSpec().getIngress()) {
                aliases.put(attachment.getNetwork().getId(), Set.copyOf(attachment.getAliasesList()));
            }
        }
        Set<Integer> ports = TaskPorts.served(task);
        ports.addAll(TaskPorts.published(task, PortConfig.Protocol.UDP));
        return new TaskDnsNames(
                task.hasOneOff()
                        ? TaskTemplates.name(task)
                        : task.getServiceAnnotations().getName(),
                aliases,
                task.getEndpoint().getVirtualIpsCount() > 0,
                ComposeBehaviour.appliesTo(task),
                ports);
    }

    private static @Nullable InetAddress virtualIp(Task task, String networkId) {
        for (Endpoint.VirtualIP each : task.getEndpoint().getVirtualIpsList()) {
            if (each.getNetworkId().equals(networkId) && !each.getAddr().isEmpty()) {
                return Subnet.parse(each.getAddr()).address();
            }
        }
        return null;
    }

    private static List<ServiceNetwork.Port> ports(Task task) {
        Stream<ServiceNetwork.Port> ingress = task.getEndpoint().getPortsList().stream()
                .filter(port -> port.getPublishMode() == PortConfig.PublishMode.INGRESS && port.getPublishedPort() != 0)
                .map(port -> new ServiceNetwork.Port(
                        port.getProtocol().name().toLowerCase(Locale.ROOT),
                        port.getPublishedPort(),
                        port.getTargetPort()));
        Stream<ServiceNetwork.Port> bound = task.getSpec().getContainer().getHostOptions().getBoundPortsList().stream()
                .map(port -> new ServiceNetwork.Port(
                        port.getUdp() ? "udp" : "tcp",
                        port.getPublishedPort(),
                        port.getTargetPort(),
                        Subnet.address(port.getAddress())));
        Stream<ServiceNetwork.Port> proxied =
                TaskPorts.proxied(task.getSpec()).stream().map(ServiceNetwork.Port::forProxy);
        return Stream.concat(Stream.concat(ingress, bound), proxied).toList();
    }
}
