package io.skep.task;

import io.skep.common.Subnet;
import io.skep.network.overlay.EndpointAnnouncement;
import io.skep.network.service.ServiceNetwork;
import io.skep.wire.Endpoint;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.PortConfig;
import io.skep.wire.Task;
import java.net.InetAddress;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Builds the announcement that tells other nodes about a task's endpoint in an overlay network. */
final class TaskAnnouncement {
    private TaskAnnouncement() {}

    /**
     * Makes what is to be told.
     *
     * @param names that lead to the task's container alone
     * @param outside address of the container on its node, for published ports
     */
    static EndpointAnnouncement of(
            Task task, NetworkAttachment attachment, Set<String> names, @Nullable InetAddress outside) {
        boolean ingress = attachment.getNetwork().getSpec().getIngress();
        return new EndpointAnnouncement(
                TaskTemplates.name(task),
                names,
                task.getServiceAnnotations().getName(),
                task.getServiceId(),
                Set.copyOf(attachment.getAliasesList()),
                virtualIp(task, attachment.getNetwork().getId()),
                ingress ? ports(task) : List.of(),
                ingress ? outside : null);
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
        return task.getEndpoint().getPortsList().stream()
                .filter(port -> port.getPublishMode() == PortConfig.PublishMode.INGRESS && port.getPublishedPort() != 0)
                .map(port -> new ServiceNetwork.Port(
                        port.getProtocol().name().toLowerCase(Locale.ROOT),
                        port.getPublishedPort(),
                        port.getTargetPort()))
                .toList();
    }
}
