package io.skep.simulation.cluster;

import io.skep.simulation.workload.SimulatedImages;
import io.skep.wire.ServiceSpec;

/**
 * Changes why a task is pending, as the only event in a converged cluster. In a busy one, the next event makes the
 * scheduler retry anyway and hides a reason that was not updated.
 */
final class PendingReasonProbe {
    private final SimulatedCluster world;
    private final SimulatedClients clients;

    PendingReasonProbe(SimulatedCluster world, SimulatedClients clients) {
        this.world = world;
        this.clients = clients;
    }

    /** Every node rejects the first task for its constraint, until the second one reserves memory on one of them. */
    void run() {
        long wholeNode = world.invariants().state().nodes().values().stream()
                .mapToLong(node -> node.getDescription().getResources().getMemoryBytes())
                .max()
                .orElseThrow();
        ServiceSpec.Builder unplaceable = service("unplaceable", wholeNode);
        unplaceable.getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==none");
        clients.createAndSettle(unplaceable);
        clients.createAndSettle(service("reserving", 64 << 20));
    }

    private static ServiceSpec.Builder service(String name, long memoryBytes) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        spec.getAnnotationsBuilder().setName(name);
        spec.getReplicatedBuilder().setReplicas(1);
        spec.getTaskBuilder().getContainerBuilder().setImage(SimulatedImages.GOOD + ":0");
        spec.getTaskBuilder().getResourcesBuilder().getReservationsBuilder().setMemoryBytes(memoryBytes);
        return spec;
    }
}
