package io.skep.simulation.cluster;

import io.skep.simulation.workload.SimulatedImages;
import io.skep.wire.Command;
import io.skep.wire.PortConfig;
import io.skep.wire.PortConfig.Protocol;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Makes explicit and dynamic ports compete in a converged cluster, before and after a restart of its managers. The
 * workload's explicit ports lie outside the dynamic range, and it rarely frees a port and asks for it again.
 */
final class PortProbe {
    private static final long RESTART_NANOS = 10_000_000_000L;
    private static final int DYNAMIC = 0;

    private final SimulatedCluster world;
    private final SimulatedClients clients;

    PortProbe(SimulatedCluster world, SimulatedClients clients) {
        this.world = world;
        this.clients = clients;
    }

    void run() {
        // The ingress network may be missing or full.
        Service first = publish("first", Protocol.TCP, DYNAMIC).orElse(null);
        if (first == null) {
            return;
        }
        int port = first.getEndpoint().getPorts(0).getPublishedPort();
        Command.Builder remove = Command.newBuilder().setRequestId("remove-first");
        remove.getRemoveServiceBuilder().setServiceId(first.getId());
        clients.executeAndSettle(remove.build());
        if (publish("reused", Protocol.TCP, port).isEmpty()) {
            var _ = world.verdict().violation("valid allocation", "port " + port + " of a removed service is not free");
        }
        // The invariants report a port that is allocated twice.
        var _ = publish("explicit", Protocol.TCP, freeFrom(port));
        var _ = publish("beside-explicit", Protocol.TCP, DYNAMIC);
        var _ = publish("udp", Protocol.UDP, DYNAMIC);
        world.restartManagers();
        world.runUntil(world.time().nanos() + RESTART_NANOS);
        var _ = publish("tcp-after-restart", Protocol.TCP, DYNAMIC);
        var _ = publish("udp-after-restart", Protocol.UDP, DYNAMIC);
    }

    private int freeFrom(int first) {
        Set<Integer> published = world.invariants().state().services().values().stream()
                .flatMap(service -> service.getEndpoint().getPortsList().stream())
                .map(PortConfig::getPublishedPort)
                .collect(Collectors.toSet());
        int port = first;
        while (published.contains(port)) {
            port++;
        }
        return port;
    }

    /** Creates a service without tasks, and returns it if it has got its port. */
    private Optional<Service> publish(String name, Protocol protocol, int port) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        spec.getAnnotationsBuilder().setName(name);
        spec.getReplicatedBuilder().setReplicas(0);
        spec.getTaskBuilder().getContainerBuilder().setImage(SimulatedImages.GOOD + ":0");
        spec.getEndpointBuilder()
                .addPorts(PortConfig.newBuilder()
                        .setProtocol(protocol)
                        .setTargetPort(80)
                        .setPublishedPort(port));
        clients.createAndSettle(spec);
        return world.invariants().state().services().values().stream()
                .filter(each -> each.getSpec().getAnnotations().getName().equals(name))
                .filter(each -> each.getEndpoint().getPortsCount() > 0)
                .findFirst();
    }
}
