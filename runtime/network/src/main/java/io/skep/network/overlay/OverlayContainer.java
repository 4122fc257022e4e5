package io.skep.network.overlay;

import io.skep.network.kernel.NetworkNamespace;
import io.skep.network.service.ServiceNetwork;
import java.net.InetAddress;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** A local container on overlay networks, with the state that {@link ServiceNetwork} needs. Guarded by its owner. */
final class OverlayContainer {
    final NetworkNamespace namespace;
    final Set<String> networks = new HashSet<>();

    /** Its address on the ingress network, or null if it is not attached to that. */
    @Nullable
    InetAddress ingress;

    List<ServiceNetwork.Port> ports = List.of();

    /** Whether it keeps the rules of a previous process until gossip has converged. */
    boolean adopted;

    OverlayContainer(NetworkNamespace namespace) {
        this.namespace = namespace;
    }

    ServiceNetwork.Attachment attachment() {
        // Bound ports stay closed on the ingress network, which Docker Engines and the tasks of all stacks share.
        return new ServiceNetwork.Attachment(
                namespace,
                networks,
                ingress,
                ports.stream().filter(port -> port.address() == null).toList());
    }
}
